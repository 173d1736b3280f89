# Commits 20 rows through Active Record, with more distinct statements than its cache holds.
require "active_record"
require "securerandom"

ActiveRecord::Base.establish_connection(adapter: "postgresql", statement_limit: 5)

class Row < ActiveRecord::Base
  self.table_name = "driven"
end

20.times do |number|
  id = SecureRandom.uuid
  Row.transaction do
    Row.create!(id: id)
    (0..number).reduce(Row.all) { |rows, other| rows.where.not(id: other.to_s) }.load
  end
  puts "A #{id}"
rescue ActiveRecord::ActiveRecordError => error
  puts "E #{error.message.inspect}"
end

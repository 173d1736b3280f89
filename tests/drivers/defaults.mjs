// Runs Postgres.js with its default settings. It prints "A ID" for each row that it has committed.
import postgres from './package/src/index.js'

const sql = postgres()
for (let round = 0; round < 20; round++) {
  const ids = Array.from({ length: 8 }, (_, number) => `js-${round}-${number}`)
  const insert = (db, id, number) =>
    db.unsafe(`insert into driven values ('${id}') -- ${'c'.repeat(number % 2 ? 3600 : 800)}`, [], { prepare: true, simple: false })
  await sql.begin(db => ids.map((id, number) => insert(db, id, number)))
  await Promise.all(ids.map(id => sql`insert into driven values (${id + '+'})`))
  ids.forEach(id => console.log(`A ${id}\nA ${id}+`))
}
await sql.end()

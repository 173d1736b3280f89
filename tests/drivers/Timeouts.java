import java.sql.DriverManager;
import java.sql.SQLException;

/** Inserts rows through JDBC with a query timeout, and retries each until it is reported as stored. */
public class Timeouts {
    public static void main(String[] arguments) throws InterruptedException {
        var env = System.getenv();
        var url = "jdbc:postgresql://%s:%s/%s".formatted(env.get("PGHOST"), env.get("PGPORT"), env.get("PGDATABASE"));
        for (int n = 0; ; Thread.sleep(200)) {
            try (var connection = DriverManager.getConnection(url, env.get("PGUSER"), env.get("PGPASSWORD"));
                    var insert = connection.prepareStatement("insert into driven values (?) on conflict do nothing")) {
                insert.setQueryTimeout(1);
                for (; ; n++, Thread.sleep(50)) {
                    insert.setString(1, "jdbc-" + n);
                    insert.executeUpdate();
                    System.out.println("A jdbc-" + n);
                }
            } catch (SQLException error) {
                System.out.println("E " + error.getSQLState());
            }
        }
    }
}

import com.zaxxer.hikari.HikariDataSource;
import java.util.UUID;

/** Writes through HikariCP. tests/harness/lab/drivers.py describes the input and output. */
public class Hikari {
    public static void main(String[] args) {
        var env = System.getenv();
        var pool = new HikariDataSource();
        pool.setJdbcUrl("jdbc:postgresql://%s:%s/%s".formatted(env.get("PGHOST"), env.get("PGPORT"), env.get("PGDATABASE")));
        pool.setUsername(env.get("PGUSER"));
        pool.setPassword(env.get("PGPASSWORD"));
        pool.setAutoCommit(false);
        if (env.containsKey("RECYCLE")) {
            pool.setMaxLifetime(30000);
            pool.setValidationTimeout(500);
            pool.addDataSourceProperty("connectTimeout", "2");
            pool.addDataSourceProperty("socketTimeout", "7");
        }
        for (String pause : args)
            new Thread(() -> write(pool, Long.parseLong(pause))).start();
    }

    static void write(HikariDataSource pool, long pause) {
        while (true) {
            String id = UUID.randomUUID().toString();
            try (var connection = pool.getConnection();
                 var insert = connection.prepareStatement("insert into driven values (?)")) {
                insert.setString(1, id);
                insert.execute();
                connection.commit();
                System.out.println("A " + id);
            } catch (Exception error) {
                System.out.println("E " + error);
            }
            try {
                Thread.sleep(pause);
            } catch (InterruptedException stop) {
                return;
            }
        }
    }
}

import java.sql.DriverManager;
import java.sql.SQLException;
import java.sql.Statement;

/** Reads through JDBC, with a new connection each time. tests/kube/kubelab/readers.py describes the input and output. */
public class Reads {
    static final String PLACE = "select case when pg_is_in_recovery() then 'standby' else 'primary' end";

    public static void main(String[] args) {
        for (String route : new String[] {"READ", "REPLICAS"})
            new Thread(() -> read(route)).start();
    }

    static String insert(Statement statement) throws SQLException {
        try {
            statement.execute("insert into driven values ('JDBC')");
            return "W ";
        } catch (SQLException error) {
            if (!"25006".equals(error.getSQLState()))
                throw error;
            return "R ";
        }
    }

    static void read(String route) {
        String last = "";
        while (true) {
            try (var connection = DriverManager.getConnection(System.getenv(route));
                 var statement = connection.createStatement();
                 var row = statement.executeQuery(PLACE)) {
                row.next();
                String place = row.getString(1);
                System.out.println("A " + route + " " + place);
                if (!place.equals(last))
                    System.out.println(insert(statement) + route + " " + place);
                last = place;
            } catch (SQLException error) {
                System.out.println("E " + route + " " + error);
            }
            try {
                Thread.sleep(250);
            } catch (InterruptedException stop) {
                return;
            }
        }
    }
}

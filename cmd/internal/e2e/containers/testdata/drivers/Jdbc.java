import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Properties;

// See libpq.py.
class Jdbc {
  public static void main(String[] args) throws InterruptedException {
    var properties = new Properties();
    properties.setProperty("password", System.getenv("PGPASSWORD"));
    for (long n = Long.parseLong(args[1]); ; n++, Thread.sleep(100)) {
      try (Connection connection = DriverManager.getConnection(args[0], properties)) {
        for (; ; n++, Thread.sleep(100)) {
          var statement = connection.createStatement();
          statement.setQueryTimeout(Integer.parseInt(System.getenv().getOrDefault("CANCEL_SECONDS", "0")));
          statement.execute("insert into commits values (" + n + ")");
          System.out.println("committed " + System.currentTimeMillis() + " " + n);
        }
      } catch (SQLException error) {
        System.out.println("failed " + System.currentTimeMillis() + " " + error);
      }
    }
  }
}

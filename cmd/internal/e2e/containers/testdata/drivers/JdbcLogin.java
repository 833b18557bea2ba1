import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.Properties;

// Connects once with the URL in its argument, and prints the role and whether its session is read-only.
class JdbcLogin {
  public static void main(String[] args) throws SQLException {
    var properties = new Properties();
    properties.setProperty("password", System.getenv("PGPASSWORD"));
    try (var connection = DriverManager.getConnection(args[0], properties)) {
      var rows = connection.createStatement().executeQuery("select current_user || ' ' || current_setting('transaction_read_only')");
      rows.next();
      System.out.println(rows.getString(1));
    }
  }
}

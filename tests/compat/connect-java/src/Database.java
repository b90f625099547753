package probe;

import java.sql.Connection;
import java.sql.Driver;
import java.sql.DriverPropertyInfo;
import java.util.Properties;
import java.util.logging.Logger;

/** A JDBC driver that prints its archive at the point where a real one registers itself. */
public class Database implements Driver {
    static {
        System.out.println("driver of " + Database.class.getProtectionDomain().getCodeSource().getLocation());
    }

    @Override public Connection connect(String url, Properties properties) { return null; }
    @Override public boolean acceptsURL(String url) { return false; }
    @Override public DriverPropertyInfo[] getPropertyInfo(String url, Properties properties) { return null; }
    @Override public int getMajorVersion() { return 1; }
    @Override public int getMinorVersion() { return 0; }
    @Override public boolean jdbcCompliant() { return false; }
    @Override public Logger getParentLogger() { return null; }
}

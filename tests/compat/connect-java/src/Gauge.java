package probe;

import java.lang.management.ManagementFactory;
import javax.management.JMException;
import javax.management.ObjectName;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.storage.StringConverter;

/** Appends the number of running tasks of the connector with the topic's name, as a JMX exporter reads it. */
public class Gauge extends StringConverter {
    @Override
    public byte[] fromConnectData(String topic, Schema schema, Object value) {
        try {
            var bean = new ObjectName("kafka.connect:type=connect-worker-metrics,connector=" + topic);
            Object count = ManagementFactory.getPlatformMBeanServer().getAttribute(bean, "connector-running-task-count");
            return super.fromConnectData(topic, schema, value + " of " + count);
        } catch (JMException error) {
            throw new IllegalStateException(error);
        }
    }
}

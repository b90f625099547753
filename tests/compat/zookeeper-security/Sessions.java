// Sessions of ZooKeeper's Java client. Each input line is a command, a session's name and arguments,
// separated by tabs. Each output line is the result or the error code.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.WatchedEvent;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;

public class Sessions {
    record Session(ZooKeeper client, BlockingQueue<WatchedEvent> events) {}

    static final Map<String, Session> SESSIONS = new HashMap<>();

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            try {
                System.out.println(run(line.split("\t", -1)));
            } catch (KeeperException error) {
                System.out.println(error.code());
            }
        }
        System.exit(0);
    }

    static String run(String[] words) throws Exception {
        var session = SESSIONS.get(words[1]);
        switch (words[0]) {
            case "connect" -> SESSIONS.put(words[1], connect(words));
            case "close" -> session.client.close();
            case "watch" -> session.client.getData(words[2], true, null);
            case "create" -> {
                var acl = new ACL(ZooDefs.Perms.ALL, new Id(words[3], words[4]));
                session.client.create(words[2], null, Arrays.asList(acl), CreateMode.PERSISTENT);
            }
            case "acl" -> {
                var ids = session.client.getACL(words[2], null).stream().map(ACL::getId);
                return sorted(ids.map(id -> id.getScheme() + ":" + id.getId()));
            }
            case "whoami" -> {
                var ids = session.client.whoAmI();
                return ids == null ? "" : sorted(ids.stream().map(id -> id.getAuthScheme() + ":" + id.getUser()));
            }
            case "await" -> {
                WatchedEvent event;
                do {
                    event = session.events.poll(2, TimeUnit.MINUTES);
                } while (!List.of(event.getState().name(), event.getType().name()).contains(words[2]));
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "OK";
    }

    static Session connect(String[] words) throws Exception {
        var config = new ZKClientConfig();
        for (int index = 3; index < words.length; index += 2) {
            config.setProperty("zookeeper." + words[index], words[index + 1]);
        }
        var events = new LinkedBlockingQueue<WatchedEvent>();
        return new Session(new ZooKeeper(words[2], 30_000, events::add, config), events);
    }

    static String sorted(Stream<String> items) {
        return items.sorted().collect(Collectors.joining(" "));
    }
}

// Clients that compete for a lock and in two leader elections: Recipes HOSTS CLIENTS
// Prints "RECIPE CLIENT" after each turn. Exits on two holders, a stale read or a lost session.

import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderSelector;
import org.apache.curator.framework.recipes.leader.LeaderSelectorListenerAdapter;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.framework.state.SessionConnectionStateErrorPolicy;
import org.apache.curator.retry.RetryForever;

public class Recipes {
    static final Resource LOCK = new Resource("lock");
    static final Resource LATCH = new Resource("latch");
    static final Resource SELECTOR = new Resource("selector");

    interface Step {
        void run() throws Exception;
    }

    /** A counter in a znode, which only its recipe protects. */
    static class Resource {
        static final int HOLD_MS = 20;
        final String name;
        final AtomicInteger holders = new AtomicInteger();
        final AtomicInteger turns = new AtomicInteger();

        Resource(String name) {
            this.name = name;
        }

        void use(CuratorFramework client, int number) throws Exception {
            require(holders.incrementAndGet() == 1, name + " has two holders");
            String path = "/counters/" + name;
            int turn = turns.getAndIncrement();
            if (turn == 0) {
                client.create().creatingParentsIfNeeded().forPath(path, "0".getBytes());
            }
            int stored = Integer.parseInt(new String(client.getData().forPath(path)));
            require(stored == turn, path + " is " + stored + " instead of " + turn);
            Thread.sleep(HOLD_MS);
            client.setData().forPath(path, Integer.toString(turn + 1).getBytes());
            holders.decrementAndGet();
            System.out.println(name + " " + number);
        }
    }

    public static void main(String[] arguments) {
        for (int number = 0; number < Integer.parseInt(arguments[1]); number++) {
            compete(connect(arguments[0]), number);
        }
    }

    static CuratorFramework connect(String hosts) {
        CuratorFramework client = CuratorFrameworkFactory.builder()
            .connectString(hosts)
            .retryPolicy(new RetryForever(50))
            // A holder keeps its turn while it reconnects.
            .connectionStateErrorPolicy(new SessionConnectionStateErrorPolicy())
            .build();
        client.getConnectionStateListenable().addListener(
            (ignored, state) -> require(state != ConnectionState.LOST, "a session is lost"));
        client.start();
        return client;
    }

    static void compete(CuratorFramework client, int number) {
        InterProcessMutex lock = new InterProcessMutex(client, "/lock");
        repeat(() -> {
            lock.acquire();
            LOCK.use(client, number);
            lock.release();
        });
        repeat(() -> {
            try (LeaderLatch latch = new LeaderLatch(client, "/latch")) {
                latch.start();
                latch.await();
                LATCH.use(client, number);
            }
        });
        var selector = new LeaderSelector(client, "/selector", new LeaderSelectorListenerAdapter() {
            @Override
            public void takeLeadership(CuratorFramework leader) {
                runOrExit(() -> SELECTOR.use(leader, number));
            }
        });
        selector.autoRequeue();
        selector.start();
    }

    static void repeat(Step step) {
        new Thread(() -> {
            while (true) {
                runOrExit(step);
            }
        }).start();
    }

    static void runOrExit(Step step) {
        try {
            step.run();
        } catch (Exception error) {
            error.printStackTrace();
            require(false, error.toString());
        }
    }

    static void require(boolean holds, String violation) {
        if (!holds) {
            System.err.println("FAILED: " + violation);
            Runtime.getRuntime().halt(1);
        }
    }
}

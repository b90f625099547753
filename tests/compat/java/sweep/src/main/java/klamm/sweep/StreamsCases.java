package klamm.sweep;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.List;
import org.apache.kafka.common.protocol.ApiKeys;

/** The requests for streams groups, by the life of a group with two members. */
final class StreamsCases {
    private static final ApiKeys HEARTBEAT = ApiKeys.STREAMS_GROUP_HEARTBEAT;
    private static final String SOURCE = "events";
    private static final String CHANGELOG = "events-changelog";
    /** It has another number of partitions. */
    private static final String NARROW = "narrow";

    private final Sweep sweep;
    private final int version;
    private final String group;

    private StreamsCases(Sweep sweep, int version) {
        this.sweep = sweep;
        this.version = version;
        this.group = "application-" + version;
    }

    static void run(Sweep sweep) throws IOException {
        sweep.createTopic(SOURCE, 2);
        sweep.createTopic(CHANGELOG, 2);
        sweep.createTopic(NARROW, 1);
        for (int version : Main.versions(HEARTBEAT)) {
            StreamsCases cases = new StreamsCases(sweep, version);
            cases.refusals();
            cases.obstacles();
            cases.handover();
        }
        for (String topic : List.of(SOURCE, CHANGELOG, NARROW)) {
            Main.remove(sweep, topic);
        }
    }

    private void refusals() throws IOException {
        Fields joining = joining("a", stateful(CHANGELOG));
        send("empty group", joining.with("groupId", ""));
        send("no member id", joining.with("memberId", ""));
        send("empty rack", joining.with("rackId", ""));
        send("empty instance id", joining.with("instanceId", ""));
        send("no rebalance timeout", joining.with("rebalanceTimeoutMs", -1));
        send("no topology", joining.with("topology", null));
        send("tasks in a join", joining.with("activeTasks", tasks(0)));
        send("no standby tasks", joining.with("standbyTasks", null));
        send("epoch below -2", member("a", -3));
        send("static leave without an instance id", member("a", -2));
        send("topology after the join", joining.with("memberEpoch", 1));
        send("consumer group", joining.with("groupId", "consumers-1"));
        send("unknown group", member("a", 1));
        send("pattern", joining("a", stateless(SOURCE).with("sourceTopicRegex", List.of("e.*"))));
        send("illegal topic name", joining("a", stateless("a b")));
        send("internal topic", joining("a", stateless("__consumer_offsets")));
        describe("no such group", group, "consumers-1", "");
    }

    private void obstacles() throws IOException {
        Fields joined = Fields.of("sourceTopics", List.of(0, 1));
        obstacle("missing source", stateless("nowhere"));
        obstacle("changelog with other partitions", stateful(NARROW));
        obstacle("join with other partitions", stateless(SOURCE, NARROW).with("copartitionGroups", List.of(joined)));
    }

    private void obstacle(String name, Fields subtopology) throws IOException {
        send(name, joining("a", subtopology));
        describe(name, group);
        sweep.ask(HEARTBEAT, member("a", -1));
        sweep.ask(ApiKeys.DELETE_GROUPS, Fields.of("groupsNames", List.of(group)));
    }

    private void handover() throws IOException {
        int first = epochOf(send("join", joining("a", stateful(CHANGELOG))));
        send("steady", owning("a", first, 0, 1));
        send("epoch ahead", member("a", first + 5));
        send("unknown member", member("nobody", first));
        send("unknown task", owning("a", first, 0, 7));
        send("another topology", joining("c", stateless(SOURCE)));
        describe("stable", group);
        int second = epochOf(send("second join", joining("b", stateful(CHANGELOG))));
        JsonNode revocation = send("revocation", member("a", first));
        describe("reconciling", group);
        int kept = revocation.at("/activeTasks/0/partitions/0").asInt();
        send("revoked", owning("a", first, kept));
        send("handed over", member("b", second));
        send("shutdown", member("a", -1).with("shutdownApplication", true));
        send("after the shutdown", member("b", second));
        if (version > 0) {
            Fields description = Fields.of("groupId", "nobody", "memberId", "b", "topologyDescription", Fields.of());
            ApiKeys key = Main.topologyDescriptionUpdate().orElseThrow();
            sweep.send(key, 0, "unknown group", description);
        }
        send("leave", member("b", -1));
        send("leave again", member("b", -1));
        describe("empty", group);
        sweep.ask(ApiKeys.DELETE_GROUPS, Fields.of("groupsNames", List.of(group)));
    }

    private JsonNode send(String name, Fields fields) throws IOException {
        return sweep.send(HEARTBEAT, version, name, fields);
    }

    private void describe(String name, String... groups) throws IOException {
        sweep.send(ApiKeys.STREAMS_GROUP_DESCRIBE, version, name, Fields.of("groupIds", List.of(groups)));
    }

    private Fields member(String id, int epoch) {
        return Fields.of("groupId", group, "memberId", id, "memberEpoch", epoch);
    }

    private Fields owning(String id, int epoch, Integer... partitions) {
        return member(id, epoch).with("activeTasks", tasks(partitions), "standbyTasks", tasks(), "warmupTasks", tasks());
    }

    private Fields joining(String id, Fields subtopology) {
        Fields topology = Fields.of("subtopologies", List.of(subtopology));
        return owning(id, 0).with("rebalanceTimeoutMs", 60_000, "processId", id, "topology", topology);
    }

    private static int epochOf(JsonNode response) {
        return response.get("memberEpoch").asInt();
    }

    private static List<Fields> tasks(Integer... partitions) {
        return partitions.length == 0 ? List.of() : List.of(Fields.of("subtopologyId", "0", "partitions", List.of(partitions)));
    }

    private static Fields stateless(String... sources) {
        return Fields.of("subtopologyId", "0", "sourceTopics", List.of(sources));
    }

    private static Fields stateful(String changelog) {
        return stateless(SOURCE).with("stateChangelogTopics", List.of(Fields.of("name", changelog)));
    }
}

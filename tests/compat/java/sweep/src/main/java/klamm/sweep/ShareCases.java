package klamm.sweep;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.List;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.ApiKeys;

/** The requests for share groups, by the life of a group with one member. */
final class ShareCases {
    private static final String TOPIC = "queue";
    private static final String MEMBER = "AAAAAAAAAAAAAAAAAAAAAQ";
    private static final int ACCEPT = 1;
    private static final int RELEASE = 2;
    private static final int REJECT = 3;
    private static final int RENEW = 4;

    private final Sweep sweep;
    /** Of ShareFetch and ShareAcknowledge. */
    private final int version;
    private final String group;
    private final Uuid topicId;
    private int sessionEpoch;

    private ShareCases(Sweep sweep, int version) {
        this.sweep = sweep;
        this.version = version;
        this.group = "workers-" + version;
        this.topicId = sweep.topicId(TOPIC);
    }

    static void run(Sweep sweep) throws IOException {
        sweep.createTopic(TOPIC, 1, "retention.ms", "-1");
        for (String[] values : new String[][] {{"a", "b"}, {"c", "d", "e"}, {"f"}}) {
            sweep.ask(ApiKeys.PRODUCE, ProduceCases.produce(sweep, TOPIC, 0, Batches.of(values)));
        }
        for (int version : Main.versions(ApiKeys.SHARE_FETCH)) {
            ShareCases cases = new ShareCases(sweep, version);
            cases.reset();
            cases.join();
            cases.fetch();
            cases.delete();
        }
        for (int version : Main.versions(ApiKeys.WRITE_SHARE_GROUP_STATE)) {
            new ShareCases(sweep, version).state();
        }
        Main.remove(sweep, TOPIC);
    }

    private void reset() throws IOException {
        Fields alter = alter(TOPIC, 0);
        Waiting waiting = new Waiting("a share coordinator");
        JsonNode answer;
        while ((answer = sweep.ask(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, alter)).findValues("errorCode").stream()
                .anyMatch(code -> code.asInt() != 0)) {
            waiting.again(answer);
        }
        send(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, "to the start", alter);
        send(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, "unknown topic", alter("nowhere", 0));
        send(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, "unknown partition", alter(TOPIC, 7));
        send(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, "empty group", alter.with("groupId", ""));
        send(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, "consumer group", alter.with("groupId", "consumers-1"));
        describeOffsets("all", null);
        // Only in one version, because Kafka needs half a minute for the unknown partition.
        if (version > 1) {
            describeOffsets("by name", List.of(Fields.of("topicName", TOPIC, "partitions", List.of(0, 7)),
                Fields.of("topicName", "nowhere", "partitions", List.of(0))));
        }
    }

    private void join() throws IOException {
        ApiKeys key = ApiKeys.SHARE_GROUP_HEARTBEAT;
        Fields joining = member().with("memberEpoch", 0, "subscribedTopicNames", List.of(TOPIC));
        send(key, "empty group", joining.with("groupId", ""));
        send(key, "no member id", joining.with("memberId", ""));
        send(key, "long member id", joining.with("memberId", "m".repeat(37)));
        send(key, "empty rack", joining.with("rackId", ""));
        send(key, "without topics", joining.with("subscribedTopicNames", null));
        send(key, "epoch below -1", joining.with("memberEpoch", -2));
        send(key, "consumer group", joining.with("groupId", "consumers-1"));
        send(key, "unknown group", member().with("groupId", "nobody", "memberEpoch", 1));
        int epoch = send(key, "join", joining).get("memberEpoch").asInt();
        send(key, "steady", member().with("memberEpoch", epoch));
        send(key, "epoch ahead", member().with("memberEpoch", epoch + 5));
        send(key, "unknown member", member().with("memberId", "nobody", "memberEpoch", epoch));
        describe("stable", group, "nobody", "consumers-1", "");
        send(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, "with a member", alter(TOPIC, 0));
        send(ApiKeys.DELETE_SHARE_GROUP_OFFSETS, "with a member", deleteOffsets(TOPIC));
    }

    private void fetch() throws IOException {
        ApiKeys fetch = ApiKeys.SHARE_FETCH;
        ApiKeys acknowledge = ApiKeys.SHARE_ACKNOWLEDGE;
        Fields none = session(0).with("maxRecords", 0);
        sweep.send(fetch, version, "no group", none.with("groupId", null));
        sweep.send(fetch, version, "no member id", none.with("memberId", null));
        sweep.send(fetch, version, "no session", none.with("shareSessionEpoch", 1));
        sweep.send(fetch, version, "acknowledgement in a new session", session(0, range(0, 0, ACCEPT)));
        sweep.send(acknowledge, version, "new session", session(0));
        sweep.send(acknowledge, version, "no session", session(1));
        Object[] limits = {"maxWaitMs", 10_000, "minBytes", 1, "maxRecords", 3, "batchSize", 500};
        sweep.send(fetch, version, "whole batches", next().with(limits));
        sweep.send(fetch, version, "wrong epoch", session(9));
        sweep.send(acknowledge, version, "wrong epoch", session(9));
        sweep.send(acknowledge, version, "backwards", next(range(1, 0, ACCEPT)));
        sweep.send(acknowledge, version, "overlap", next(range(0, 2, ACCEPT), range(1, 3, ACCEPT)));
        sweep.send(acknowledge, version, "too few types", next(range(0, 2, ACCEPT, ACCEPT)));
        sweep.send(acknowledge, version, "unknown type", next(range(0, 0, 9)));
        sweep.send(acknowledge, version, "renewal without its flag", next(range(0, 0, RENEW)));
        sweep.send(acknowledge, version, "to the last offset", next(range(0, Long.MAX_VALUE, ACCEPT)));
        sweep.send(acknowledge, version, "renewal", next(range(0, 4, RENEW)).with("isRenewAck", true));
        sweep.send(acknowledge, version, "each outcome", next(range(0, 3, ACCEPT, RELEASE, REJECT, ACCEPT)));
        sweep.send(acknowledge, version, "twice", next(range(3, 4, ACCEPT)));
        sweep.send(acknowledge, version, "below the start", next(range(0, 0, ACCEPT)));
        sweep.send(fetch, version, "released and new", next().with(limits).with("maxRecords", 10));
        Fields unknown = Fields.of("topicId", new Uuid(7, 7), "partitions", List.of(Fields.of("partitionIndex", 0)));
        sweep.send(fetch, version, "unknown topic", next().with("topics", List.of(unknown), "maxRecords", 0));
        sweep.send(fetch, version, "close", session(-1, range(1, 1, ACCEPT), range(4, 5, ACCEPT)));
        sweep.send(acknowledge, version, "after the close", session(-1));
    }

    private void delete() throws IOException {
        send(ApiKeys.SHARE_GROUP_HEARTBEAT, "leave", member().with("memberEpoch", -1));
        send(ApiKeys.SHARE_GROUP_HEARTBEAT, "leave again", member().with("memberEpoch", -1));
        describe("empty", group);
        ApiKeys key = ApiKeys.DELETE_SHARE_GROUP_OFFSETS;
        send(key, "unknown group", deleteOffsets(TOPIC).with("groupId", "nobody"));
        send(key, "without state", deleteOffsets("plain"));
        send(key, "unknown topic", deleteOffsets("nowhere"));
        send(key, "with state", deleteOffsets(TOPIC));
        describeOffsets("deleted", null);
        sweep.ask(ApiKeys.ALTER_SHARE_GROUP_OFFSETS, alter(TOPIC, 0));
        send(ApiKeys.DELETE_GROUPS, "share group", Fields.of("groupsNames", List.of(group)));
        describeOffsets("deleted group", List.of(Fields.of("topicName", TOPIC, "partitions", List.of(0))));
    }

    /** Here the version is that of WriteShareGroupState and ReadShareGroupStateSummary. */
    private void state() throws IOException {
        ApiKeys initialize = ApiKeys.INITIALIZE_SHARE_GROUP_STATE;
        ApiKeys read = ApiKeys.READ_SHARE_GROUP_STATE;
        ApiKeys write = ApiKeys.WRITE_SHARE_GROUP_STATE;
        ApiKeys summary = ApiKeys.READ_SHARE_GROUP_STATE_SUMMARY;
        Fields update = Fields.of("stateEpoch", 3, "leaderEpoch", 2, "startOffset", 11, "deliveryCompleteCount", 3,
            "stateBatches", List.of(batch(5, 20, 0, 1), batch(12, 14, 2, 1), batch(18, 25, 0, 2)));
        send(read, "uninitialized", partition(Fields.of("leaderEpoch", 0)));
        sweep.send(write, version, "uninitialized", partition(update));
        sweep.send(summary, version, "uninitialized", partition(Fields.of()));
        send(initialize, "new", partition(Fields.of("stateEpoch", 3, "startOffset", 10)));
        send(initialize, "stale epoch", partition(Fields.of("stateEpoch", 2, "startOffset", 0)));
        send(initialize, "unknown partition", partition(Fields.of("partition", 7)));
        send(initialize, "negative partition", partition(Fields.of("partition", -1)));
        send(initialize, "empty group", partition(Fields.of()).with("groupId", ""));
        send(read, "new leader", partition(Fields.of("leaderEpoch", 2)));
        sweep.send(write, version, "overlapping batches", partition(update));
        sweep.send(write, version, "stale leader", partition(update.with("leaderEpoch", 1)));
        sweep.send(write, version, "stale state", partition(update.with("stateEpoch", 2)));
        send(read, "stale leader", partition(Fields.of("leaderEpoch", 1)));
        send(read, "written", partition(Fields.of("leaderEpoch", 2)));
        sweep.send(summary, version, "written", partition(Fields.of()));
        send(ApiKeys.DELETE_SHARE_GROUP_STATE, "written", partition(Fields.of()));
        send(ApiKeys.DELETE_SHARE_GROUP_STATE, "deleted", partition(Fields.of()));
    }

    /** Sends the latest version; only the first group's cases are printed. */
    private JsonNode send(ApiKeys key, String name, Fields fields) throws IOException {
        return version == 1 && !isStateRequest(key) || version == 0
            ? sweep.send(key, key.latestVersion(false), name, fields)
            : sweep.ask(key, fields);
    }

    private static boolean isStateRequest(ApiKeys key) {
        return key.name.endsWith("ShareGroupState");
    }

    private void describe(String name, String... groups) throws IOException {
        send(ApiKeys.SHARE_GROUP_DESCRIBE, name,
            Fields.of("groupIds", List.of((Object[]) groups), "includeAuthorizedOperations", true));
    }

    private void describeOffsets(String name, List<Fields> topics) throws IOException {
        sweep.send(ApiKeys.DESCRIBE_SHARE_GROUP_OFFSETS, version - 1, name,
            Fields.of("groups", List.of(Fields.of("groupId", group, "topics", topics))));
    }

    private Fields member() {
        return Fields.of("groupId", group, "memberId", MEMBER);
    }

    private Fields next(Fields... ranges) {
        return session(sessionEpoch++, ranges);
    }

    private Fields session(int epoch, Fields... ranges) {
        Fields partition = Fields.of("partitionIndex", 0, "acknowledgementBatches", List.of(ranges));
        return member().with("shareSessionEpoch", epoch,
            "topics", List.of(Fields.of("topicId", topicId, "partitions", List.of(partition))));
    }

    private static Fields range(long first, long last, Integer... types) {
        return Fields.of("firstOffset", first, "lastOffset", last, "acknowledgeTypes", List.of(types));
    }

    private Fields alter(String topic, int partition) {
        Fields offset = Fields.of("partitionIndex", partition, "startOffset", 0);
        return Fields.of("groupId", group,
            "topics", List.of(Fields.of("topicName", topic, "partitions", List.of(offset))));
    }

    private Fields deleteOffsets(String topic) {
        return Fields.of("groupId", group, "topics", List.of(Fields.of("topicName", topic)));
    }

    private Fields partition(Fields partition) {
        return Fields.of("groupId", "stored-" + version,
            "topics", List.of(Fields.of("topicId", topicId, "partitions", List.of(partition))));
    }

    private static Fields batch(long first, long last, int state, int count) {
        return Fields.of("firstOffset", first, "lastOffset", last, "deliveryState", state, "deliveryCount", count);
    }
}

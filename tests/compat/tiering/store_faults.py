"""An S3 store that is misconfigured, fails, or has lost data. Each function is a part of stores.py."""

import statistics
import time

from confluent_kafka import KafkaError

from store_proxy import BUSY, EXPIRED, HANG, LOSE_RESPONSE, RESET, SILENCE
from tiered_node import PATIENCE_SECONDS, Topic, base_offset, flipped
from waiting import Failure, expect

# Half of remote.fetch.max.wait.ms, for which a fetch might wait for the store.
LOCAL_SECONDS_MAX = 0.25


def expect_no_leak(part, node, topic):
    """Each remote segment has one copy of three objects."""

    def is_tidy():
        offsets = list(map(base_offset, part.objects(topic)))
        return {offsets.count(it) for it in offsets} == {3}

    node.until("the objects of failed uploads are deleted", is_tidy)


def misconfigured(part):
    cases = {
        "wrong-bucket": ({"bucket": "no-such-bucket"}, "no-such-bucket"),
        "wrong-key": ({"access_key": "unknown-access-key"}, "InvalidAccessKeyId"),
        "wrong-secret": ({"secret_key": "mistyped-secret-key"}, "SignatureDoesNotMatch"),
    }
    for name, (wrong, word) in cases.items():
        with part.s3_node(name, **wrong) as node:
            node.until(f"the log names the {name}", lambda it=word: it in node.log().partition("remote storage is unusable")[2])
            print(f"{name}: {node.finding(word)}")
            topic = Topic(node, name)
            topic.produce(3)
            node.until("an upload fails", lambda: "upload to remote storage has failed" in node.log())
            expect("the first local segment", int(topic.local_segments()[0].stem), 0)
            topic.read_all()


def outage(part):
    with part.s3_node() as node:
        local = Topic(node, "local", settings={"remote.storage.enable": "false"})
        for fault in (BUSY, EXPIRED, RESET, SILENCE):
            topic = Topic(node, fault)
            topic.produce(3)
            topic.wait_until_remote()
            first_local = topic.local_segments()[0]
            part.proxy.fault = lambda *_, it=fault: it
            topic.produce(2)
            with node.consumer({topic: 0, local: local.end}) as consumer:
                node.until("a download is tried", lambda it=fault: part.proxy.count(it, "GET"))
                local.expect_records(consumer, local.produce(0.1))
                delays = []
                for _ in range(20):
                    offsets, began = local.produce(0.01), time.monotonic()
                    local.expect_records(consumer, offsets)
                    delays.append(time.monotonic() - began)
                print(f"{fault}: local records wait {sum(delays) / len(delays):.3f} s on average, {max(delays):.3f} s at most")
                expect(f"local records are prompt: {delays}", statistics.median(delays) < LOCAL_SECONDS_MAX, True)
                if fault != SILENCE:
                    cause = {BUSY: "503", EXPIRED: "ExpiredToken"}.get(fault, "")
                    print(f"{fault}: {node.finding('Tiered storage fails', cause)}")
                expect("the first local segment", topic.local_segments()[0], first_local)
                part.proxy.release()
                topic.expect_records(consumer, range(topic.end))
            topic.wait_until_remote()
            expect_no_leak(part, node, topic)
            topic.read_all()
            node.wait_until_healthy(node.servers)


def hang(part):
    """The connection stays open, so the node has to give up by itself."""
    with part.s3_node() as node:
        topic = Topic(node, "hanging")
        topic.produce(3)
        topic.wait_until_remote()
        faults = iter([HANG, SILENCE])
        part.proxy.fault = lambda method, path: next(faults, None) if method == "GET" and path.endswith(".log") else None
        began = time.monotonic()
        topic.read_all()
        expect("the hanging and the missing responses", (part.proxy.count(HANG), part.proxy.count(SILENCE)), (1, 1))
        print(f"they delay the reader by {time.monotonic() - began:.0f} s")


def lost_response(part):
    with part.s3_node() as node:
        for suffix in (".log", ".rsm-manifest"):
            topic, tried = Topic(node, f"lost{suffix}"), set()

            def lose(method, path, suffix=suffix, tried=tried):
                """The retries of the first two copies fail for good."""
                if method == "PUT" and path in tried:
                    return EXPIRED
                if method == "PUT" and path.endswith(suffix) and len(tried) < 2:
                    tried.add(path)
                    return LOSE_RESPONSE
                return None

            part.proxy.fault = lose
            topic.produce(3)
            topic.wait_until_remote()
            expect("the failed copies", len(tried), 2)
            expect_no_leak(part, node, topic)
            topic.read_all()
        node.wait_until_healthy(node.servers)


def first_batch_bytes(log):
    return 12 + int.from_bytes(log[8:12])


# The suffix of an object, and what becomes of its content.
DAMAGES = {
    "missing": (".log", None),
    "empty": (".log", lambda it: b""),
    "truncated": (".log", lambda it: it[:-100]),
    "truncated after a batch": (".log", lambda it: it[: first_batch_bytes(it)]),
    "without its first batch": (".log", lambda it: it[first_batch_bytes(it) :]),
    "with a flipped bit": (".log", lambda it: flipped(it, first_batch_bytes(it) + 1000)),
    "with another offset, which no checksum covers": (".log", lambda it: flipped(it, first_batch_bytes(it) + 7)),
    "missing indexes": (".indexes", None),
    "truncated indexes": (".indexes", lambda it: it[: len(it) // 2]),
    "missing manifest": (".rsm-manifest", None),
    "truncated manifest": (".rsm-manifest", lambda it: it[:-10]),
}


def damaged(part):
    """Every other segment is damaged. A reader of the one before gets its records, and then an error."""
    with part.s3_node() as node:
        topic, store, originals = Topic(node, "damaged"), part.seaweed, {}
        topic.produce(2 * len(DAMAGES) + 2)
        topic.wait_until_remote()
        segments = [it.removesuffix(".log") for it in part.objects(topic) if it.endswith(".log")]
        for segment, (suffix, change) in zip(segments[1::2], DAMAGES.values(), strict=False):
            key = segment + suffix
            originals[key] = store.read(key)
            store.write(key, change(originals[key])) if change else store.delete(key)
        for number, name in enumerate(DAMAGES):
            offset, start, end = map(base_offset, segments[2 * number : 2 * number + 3])
            with node.consumer({topic: offset}) as consumer:
                while (message := consumer.poll(PATIENCE_SECONDS)) is not None and not message.error():
                    topic.compare(message, offset)
                    offset += 1
                    if offset == end:
                        raise Failure(f"{name}: the reader gets no error")
                error = None if message is None else message.error().code()
                expect(f"{name}: the error at {offset}", (error, offset >= start), (KafkaError.INVALID_MSG, True))
        print(node.finding("is damaged"))
        for key, content in originals.items():
            store.write(key, content)
        node.wait_until_healthy(node.servers)
        topic.read_all()


def recreated(part):
    """The objects of the old topic still exist while the new one is read, and outlast a crash."""
    with part.s3_node() as node:
        old = Topic(node, "again")
        old.produce(4)
        old.wait_until_remote()
        old.read_all()
        old_objects = set(part.objects(old))
        part.proxy.fault = lambda method, path: BUSY if method == "DELETE" or "?delete" in path else None
        old.delete()
        new = Topic(node, "again")
        new.produce(3)
        new.wait_until_remote()
        new.read_all()
        node.until("a deletion is refused", lambda: part.proxy.count(BUSY))
        node.process.kill()
        new_objects = set(part.objects(new)) - old_objects
        part.proxy.release()
        node.process.start()
        node.until("only the new objects are left", lambda: set(part.objects(new)) == new_objects)
        new.read_all()

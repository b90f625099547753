"""Random requests on a few paths, so that they often meet each other's znodes and watches."""

from random import Random
from typing import Any

from jute import OPEN_ACL, Long, Op, Request, multi
from kazoo.security import make_digest_acl_credential

PASSWORD = "secret"
USERS = ("alice", "bob", "super")
VALID_IDS = [
    *[("world", "anyone")] * 5,
    *[("auth", "")] * 2,
    *(("digest", make_digest_acl_credential(user, PASSWORD)) for user in USERS[:2]),
    *(("ip", network) for network in ("127.0.0.1", "127.0.0.0/8", "127.0.0.2/31", "0.0.0.0/0", "::1", "::/0")),
]
ODD_IDS = [
    *((scheme, "name") for scheme in ("world", "auth", "super", "sasl", "x509", "unknown", "")),
    *(("digest", text) for text in ("", ":", "a", "a:", ":b", "a:b:", "a::b", "a:b:c")),
    *(("ip", text) for text in ("", "name", "1.2.3", "1.2.3.256", "127.000.0.01", "1.2.3.4/33", "1.2.3.4/", "::1/129")),
]
ODD_NAMES = ["", ".", "..", "...", "../a", "/a", "a/", "a\0", "\x1f", "\x7f", "\x9f", "ä b", "\uf8ff", "\uf900", "\ufff0"]
ODD_PATHS = ["", "a", "a/b", "//", "//a", " ", "/zookeeper/config", "/zookeeper/config/a"]
BUILT_IN_PATHS = ["/", "/zookeeper", "/zookeeper/quota"]
CONTAINER, TTL_MODES = 4, (5, 6)


class Generator:
    def __init__(self, random: Random, root: str) -> None:
        self.random, self.choose, self.root = random, random.choice, root
        # The caller adds the paths of sequential znodes.
        self.paths = [f"{root}/{name}" for name in ("a", "b", "ab", "a/a", "a/b", "b/a", "a/a/a")]

    def write(self) -> Request:
        match self.random.randrange(4):
            case 0:
                return (Op.DELETE, self.any_path(), self.version())
            case 1:
                return (Op.SET_DATA, self.any_path(), self.data(), self.version())
            case _:
                return self.create(self.choose([0, 0, 0, 1, 1, *range(7)]))

    def create(self, mode: int) -> Request:
        fields = (self.path(), self.data(), self.acl() if self.is_rare(4) else OPEN_ACL, mode)
        if mode in TTL_MODES:
            return (Op.CREATE_TTL, *fields, Long(self.choose([1, 60_000, 60_000, 2**40 - 1, 2**40, 0, -1])))
        return (Op.CREATE_CONTAINER if mode == CONTAINER else self.choose([Op.CREATE, Op.CREATE2]), *fields)

    def odd_create(self) -> Request:
        """The mode is invalid, or belongs to another opcode."""
        opcode = self.choose([Op.CREATE, Op.CREATE2, Op.CREATE_CONTAINER, Op.CREATE_TTL])
        ttl = Long(1000) if opcode == Op.CREATE_TTL else ()
        return (opcode, self.path(), self.data(), OPEN_ACL, self.choose([-1, 0, 2, 4, 5, 6, 7]), ttl)

    def set_acl(self) -> Request:
        return (Op.SET_ACL, self.path(), self.choose([self.acl() or None, OPEN_ACL]), self.version())

    def check(self) -> Request:
        return (Op.CHECK, self.any_path(), self.version())

    def multi(self) -> Request:
        kinds = self.random.choices([self.write, self.check, self.odd_create, self.read], [30, 8, 5, 1], k=self.count())
        return multi([kind() for kind in kinds])

    def multi_read(self) -> Request:
        reads = [(self.choose([Op.GET_DATA, Op.GET_CHILDREN]), self.any_path(), True) for _ in range(self.count())]
        if self.is_rare(8):
            reads.append(self.choose([self.write, self.read, self.multi, self.multi_read])())
        return multi(reads, Op.MULTI_READ)

    def read(self) -> Request:
        if self.is_rare(3):
            return (self.choose([Op.GET_ACL, Op.SYNC, Op.GET_EPHEMERALS, Op.GET_ALL_CHILDREN_NUMBER]), self.any_path() or "/")
        opcode = self.choose([Op.EXISTS, Op.GET_DATA, Op.GET_CHILDREN, Op.GET_CHILDREN2])
        return (opcode, self.any_path(), not self.is_rare(3))

    def watch(self) -> Request:
        if self.is_rare(5):
            return (Op.ADD_WATCH, self.any_path(), self.choose([0, 0, 1, 1, 2]))
        return (self.choose([Op.CHECK_WATCHES, Op.REMOVE_WATCHES]), self.any_path(), self.random.randrange(7))

    def set_watches(self, last_zxid: int) -> Request:
        opcode, list_count = self.choose([(Op.SET_WATCHES, 3), (Op.SET_WATCHES2, 5)])
        lists = ([self.any_path() for _ in range(self.count())] for _ in range(list_count))
        return (opcode, Long(last_zxid - self.random.randrange(20)), *lists)

    def other(self) -> Request:
        auth = (Op.AUTH, 0, self.choose(["digest", "digest", "ip"]), f"{self.choose(USERS)}:{PASSWORD}")
        reconfig = (Op.RECONFIG, None, "1", None, Long(-1))
        return self.choose([auth, auth, auth, (Op.WHO_AM_I,), (Op.PING,), (Op.SASL, b""), reconfig])

    def last(self) -> Request:
        """A request after which the server closes the connection."""
        unknown = (self.choose([0, 10, 23, 108, -1, -1000, 2**31 - 1]),)
        return self.choose([(Op.AUTH, 0, self.choose(["world", "unknown", ""]), b"a"), self.check(), unknown])

    def path(self) -> str:
        if self.is_rare(12):
            return self.choose(ODD_PATHS + [f"{self.root}/{name}" for name in ODD_NAMES])
        return self.choose(self.paths)

    def any_path(self) -> str:
        """Includes the znodes whose ACLs must stay open."""
        return self.choose([self.root] * 4 + BUILT_IN_PATHS) if self.is_rare(8) else self.path()

    def acl(self) -> list[Any]:
        ids = (self.choose(ODD_IDS if self.is_rare(8) else VALID_IDS) for _ in range(self.count()))
        return [(self.choose([0x1F, self.random.randrange(-1, 0x40)]), *each) for each in ids]

    def data(self) -> bytes | None:
        return None if self.is_rare(8) else self.random.randbytes(self.random.randrange(12))

    def version(self) -> int:
        return self.choose([-1, -1, -1, -1, -1, 0, 0, 1, 2, -2])

    def count(self) -> int:
        return self.choose([0, 1, 1, 1, 2, 2, 2, 3, 5])

    def is_rare(self, one_in: int) -> bool:
        return self.random.randrange(one_in) == 0

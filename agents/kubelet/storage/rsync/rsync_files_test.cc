// Two nodes with real pools, real btrfs programs, and connections on loopback.
#include "agents/kubelet/storage/rsync/rsync_files.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/xattr.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/crc.hpp>

#include "agents/kubelet/storage/pool/btrfs.h"
#include "bus/host/loop_clock.h"
#include "bus/host/thread_workers.h"
#include "bus/sim/world.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/programs.h"
#include "services/common/host/pki/pki.h"
#include "services/common/net/bytestream/keys.h"
#include "services/common/net/bytestream/server.h"

namespace kubus::kubelet {
namespace {

struct PoolNode {
  PoolNode(boost::asio::io_context& loop, bus::Ports ports, const std::string& top,
           const char* name)
      : dir(top + name),
        files(loop, ports, {dir, top + "ca"}),
        https(loop, ports.log,
              {.addresses = {},
               .certificate_file = top + "crt",
               .key_file = top + "key",
               .client_ca_file = top + "ca"},
              [this](const std::shared_ptr<http::Exchange>& exchange) {
                last = exchange;
                if (!hangs) files.take(*exchange);
              }),
        port(*stream::StreamServer::open(loop, ports,
                                         {.on_tls = [this](int fd) { https.adopt(fd); }})) {
    EXPECT_TRUE(https.start());
    EXPECT_TRUE(make_directories(dir));
  }

  std::string dir, live = dir + "/pool/volumes/v", rounds = folder_of_rounds(dir, "v");
  RsyncFiles files;
  http::HttpServer https;
  std::unique_ptr<stream::StreamServer> port;
  std::shared_ptr<http::Exchange> last;
  bool hangs = false;
};

struct PeersTest : testing::Test {
  void SetUp() override {
    if (read_or_empty("/proc/filesystems").find("btrfs") == std::string::npos ||
        !exists("/dev/loop-control") || ::unshare(CLONE_NEWNS | CLONE_NEWNET) != 0)
      GTEST_SKIP() << "it needs root, btrfs and loop devices";
    ASSERT_EQ(::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr), 0);
    ASSERT_TRUE(make_directories(disk));
    ASSERT_EQ(::mount("disk", disk.c_str(), "tmpfs", 0, "size=600m"), 0);
    shell(top, "ip link set lo up");
    const auto authority = *pki::make_authority("test", clock.wall_seconds());
    const auto server = *pki::issue(authority, {.common_name = "node",
                                                .ip_addresses = {"127.0.0.1"},
                                                .server = true,
                                                .now_unix_seconds = clock.wall_seconds()});
    ASSERT_TRUE(write_file(top + "ca", authority.certificate_pem));
    ASSERT_TRUE(write_file(top + "crt", server.certificate_pem));
    ASSERT_TRUE(write_file(top + "key", server.key_pem));
    a = std::make_unique<PoolNode>(loop, ports, top, "a");
    b = std::make_unique<PoolNode>(loop, ports, top, "b");
  }
  void TearDown() override {
    ::setenv("PATH", search_path.c_str(), 1);
    ::umount2(disk.c_str(), MNT_DETACH);
    ::rmdir(disk.c_str());
  }
  static std::string shell(const std::string& directory, const std::string& script) {
    const auto out = output_of_program({"bash", "-ec", "cd " + directory + "\n" + script});
    EXPECT_TRUE(out) << script << ": " << out.error().message;
    return out ? *out : "";
  }
  Result<PeerAnswer> ask(const std::string& endpoint) {
    std::optional<Result<PeerAnswer>> out;
    a->files.ask({"b", endpoint}, "uid", [&](const Result<PeerAnswer>& answer) { out = answer; });
    EXPECT_FALSE(out.has_value());
    while (!out.has_value()) loop.run_one();
    return *out;
  }

  std::string disk = testing::TempDir() + "rounds-" + std::to_string(::getpid()), top = disk + "/";
  std::string search_path = std::getenv("PATH");
  bus::sim::World world{7};
  boost::asio::io_context loop;
  bus::LoopClock clock{loop};
  bus::ThreadWorkers workers{
      0, [this](std::function<void()> f) { boost::asio::post(loop, std::move(f)); }};
  bus::Ports host = world.add_host("nodes").ports();
  bus::Ports ports{host.bus, clock, host.random, host.log, workers, host.kinds};
  std::unique_ptr<PoolNode> a, b;
};

TEST_F(PeersTest, AnAnswerNeedsTheClustersCertificate) {
  for (const Confirmation answer : {Confirmation::kUnknown, Confirmation::kUndecided,
                                    Confirmation::kSuperseded, Confirmation::kValid}) {
    b->files.on_question = [=](const std::string& uid) {
      EXPECT_EQ(uid, "uid");
      return PeerAnswer{answer};
    };
    EXPECT_EQ(ask(b->port->endpoint())->confirmation, answer);
  }
  for (const std::optional<std::string>& round : {std::optional<std::string>(), {""}, {"a-b-1"}}) {
    b->files.on_question = [=](const std::string&) { return PeerAnswer{.round = round}; };
    EXPECT_EQ(ask(b->port->endpoint())->round, round);
  }
  ASSERT_TRUE(
      write_file(top + "ca", pki::make_authority("test", clock.wall_seconds())->certificate_pem));
  EXPECT_EQ(ask(b->port->endpoint()).error().code, Code::kUnavailable);
}

// All addresses are in the test's own network namespace.
TEST_F(PeersTest, OnlyASilentOrUnreachableMachineTimesOut) {
  b->hangs = true;
  EXPECT_EQ(ask(b->port->endpoint()).error().code, Code::kUnavailable);
  EXPECT_EQ(ask("tcp://127.0.0.1:1").error().code, Code::kUnavailable);
  EXPECT_EQ(ask("").error().code, Code::kUnavailable);
  EXPECT_EQ(ask("tcp://192.0.2.2:1").error().code, Code::kTimeout);
  shell(top,
        "ip link add x up type veth peer y; ip link set y up; ip address add 192.0.2.1/24 dev x");
  EXPECT_EQ(ask("tcp://192.0.2.2:1").error().code, Code::kTimeout);
}

struct RoundsTest : PeersTest {
  void SetUp() override {
    PeersTest::SetUp();
    if (!b) return;
    for (const PoolNode* node : {a.get(), b.get()}) {
      ASSERT_TRUE(pool::set_up_pool_file(node->dir, 256 << 20, 0));
      ASSERT_TRUE(btrfs::enforce_quotas(node->dir + "/pool"));
    }
    ASSERT_TRUE(btrfs::create_subvolume(a->live, 0));
  }
  void take(const std::string& round, const std::string& script) {
    shell(a->live, script);
    ASSERT_TRUE(btrfs::sync(a->live));
    ASSERT_TRUE(btrfs::create_folder(a->rounds));
    ASSERT_TRUE(btrfs::create_snapshot(a->live, a->rounds + round));
  }
  // Returns "copied", or the error that the source gets.
  std::string copy(const std::string& round, const std::string& parent = "") {
    const CopyPass pass{.directory = "v", .quota_bytes = quota, .round = round, .parent = parent};
    const stream::KeyPair keys = stream::make_keys(ports.random);
    const stream::Ticket ticket{b->port->endpoint(), b->port->public_key(), keys.public_key,
                                keys.secret_key, ports.random.uuid()};
    std::shared_ptr<MoveFiles::Sender> sender;
    b->files.on_sender = [&](const CopyRequest&, const std::shared_ptr<MoveFiles::Sender>& one) {
      if (!refusal) return one->answer(refusal);
      sender = one;
      one->receive(pass, [&](const Status& s) { std::exchange(sender, nullptr)->answer(s); });
    };
    auto accept = [&](std::unique_ptr<stream::Stream> s) {
      b->files.accept({}, ticket.id, std::move(s));
    };
    EXPECT_TRUE(b->port->expect({ticket.id, ticket.client_key}, std::chrono::minutes(1), accept));
    MoveFiles::Work work;
    work = a->files.send(
        {ticket}, pass, [](int64_t) {},
        [&](const Status& s) {
          result = s;
          work.reset();
        });
    while (work || sender) loop.run_one();
    return result ? "copied" : result.error().message;
  }
  bool is_equal(const std::string& round) const {
    return *btrfs::digest(a->rounds + round) == *btrfs::digest(b->rounds + round);
  }
  // Copies round r2 with a `btrfs send` that prints these bytes.
  std::string copy_bytes(const std::string& bytes) {
    EXPECT_TRUE(btrfs::delete_subvolume(b->rounds + "r2"));
    EXPECT_TRUE(write_file(top + "stream", bytes));
    EXPECT_TRUE(
        write_file(top + "btrfs",
                   fmt::format("#!/bin/sh\n[ $2 != send ] || exec cat {}stream\nexec {} \"$@\"\n",
                               top, program),
                   0755));
    ::setenv("PATH", (disk + ":" + search_path).c_str(), 1);
    return copy("r2", "r1");
  }
  std::string stream_of(const std::string& arguments) const {
    shell(a->rounds, fmt::format("{} send --proto 2 {} >{}stream", program, arguments, top));
    return read_or_empty(top + "stream");
  }

  std::string program = find_program("btrfs");
  int64_t quota = 1 << 30;
  Status refusal, result;
};

TEST_F(RoundsTest, RoundsAreSyncedAndEqualInBothDirections) {
  take("r1", R"(head -c 9M /dev/urandom >f; ln f hard; ln -s ../../none link; mkfifo pipe
    mknod null c 1 3; mkdir -p d/e; echo x >d/e/..g; chown 7:8 . d; chmod 4750 f; chmod 750 .
    truncate -s 1T sparse; fallocate -l 2M reserved)");
  ASSERT_EQ(copy("r1"), "copied");
  EXPECT_GE(*btrfs::referenced_bytes(b->rounds + "r1"), 9 << 20) << "it counts only what is synced";
  EXPECT_EQ(shell(b->rounds, "stat -c %a ."), "700");
  EXPECT_TRUE(is_equal("r1"));
  ASSERT_EQ(::setxattr((a->live + "/f").c_str(), "user.a", "b", 1, 0), 0);
  quota = 12 << 20;
  take("r2", "fallocate -p -o 1M -l 2M f; mv d/e e; rm hard");
  ASSERT_EQ(copy("r2", "r1"), "copied");
  EXPECT_TRUE(is_equal("r2"));

  std::swap(a, b);
  ASSERT_TRUE(btrfs::create_clone(a->rounds + "r2", a->live, 0));
  take("r3", "cp --reflink f clone; echo y >>e/..g");
  ASSERT_EQ(copy("r3", "r2"), "copied");
  EXPECT_TRUE(is_equal("r3"));
}

TEST_F(RoundsTest, OnlyTheTargetsAnswerIsNotFoundAndErrorsNameNoRounds) {
  refusal = Error(Code::kNotFound, "no parent");
  EXPECT_EQ(copy("r2", "r1"), "no parent");
  EXPECT_EQ(result.error().code, Code::kNotFound);
  EXPECT_FALSE(exists(b->rounds));
  refusal = {};
  take("r1", "touch f");
  take("r2", "head -c 9M /dev/zero >f");
  take("r3", "for i in {1..25}; do d=$(printf %0200d $i); mkdir $d; cd $d; done");
  for (const auto& [round, parent] :
       {std::pair("r2", "r1"), {"r2", "r0"}, {"r4", ""}, {"r3", ""}}) {
    const std::string text = copy(round, parent);
    ASSERT_TRUE(text.starts_with("btrfs can't copy the snapshot: ")) << text;
    EXPECT_EQ(text.find_first_of("0123456789"), text.npos) << text;
    EXPECT_EQ(result.error().code, Code::kInternal);
  }
}

TEST_F(RoundsTest, TheQuotaBoundsAStreamAndTheSumOfRounds) {
  quota = 8 << 20;
  take("r1", "head -c 5M /dev/zero >f");
  take("r2", "head -c 5M /dev/zero >g");
  take("r3", "head -c 30M /dev/zero >g");
  EXPECT_EQ(copy("r1"), "copied");
  EXPECT_EQ(copy("r2", "r1"), "the copy exceeds the claim's quota");
  EXPECT_EQ(copy("r3"), "the files exceed the claim's quota");
}

TEST_F(RoundsTest, AStreamLeavesRoomInThePool) {
  const std::string pool = b->dir + "/pool", full = "the standby's pool has no room for the copy";
  shell(pool, "fallocate -l 140M filler; sync -f .");
  take("r1", "head -c 20M /dev/zero >f");
  take("r2", "head -c 120M /dev/zero >g");
  ASSERT_EQ(copy("r1"), "copied");
  EXPECT_EQ(copy("r2"), full);
  EXPECT_FALSE(exists(b->rounds + "r2"));
  EXPECT_EQ(copy("r2", "r1"), full);
  shell(pool, "sync -f .; head -c 8M /dev/zero >other; sync other");
}

std::string send_command(uint16_t number, const std::map<uint16_t, std::string>& attributes) {
  auto raw = [](size_t n, size_t bytes) { return std::string(reinterpret_cast<char*>(&n), bytes); };
  std::string out;
  for (const auto& [type, value] : attributes) out += raw(type, 2) + raw(value.size(), 2) + value;
  out = raw(out.size(), 4) + raw(number, 2) + raw(0, 4) + out;
  boost::crc_optimal<32, 0x1EDC6F41, 0, 0, true, true> sum;
  sum.process_bytes(out.data(), out.size());
  return out.replace(6, 4, raw(sum.checksum(), 4));
}

TEST_F(RoundsTest, ABadStreamFailsAndChangesNothingElse) {
  constexpr uint16_t kCreate = 3, kRename = 9, kEnd = 21, kFallocate = 23;
  constexpr uint16_t kSize = 4, kPath = 15, kTo = 16, kOffset = 18, kMode = 25;
  take("r1", "echo 1 >f; ln -s .. up");
  take("r2", "echo 2 >f");
  take("r3", "echo 3 >f");
  ASSERT_EQ(copy("r1"), "copied");
  const std::string whole = stream_of("-p r1 r2"), end = send_command(kEnd, {});
  const std::string open = whole.substr(0, whole.size() - end.size());
  EXPECT_EQ(
      copy_bytes(open + send_command(kCreate, {{3, std::string(8, '\1')}, {kPath, "new"}}) + end),
      "copied");
  const std::map<std::string, std::string> streams{
      {"empty", ""},
      {"cut between commands", open},
      {"cut in a command", open.substr(0, open.size() - 3)},
      {"damaged", open.substr(0, open.size() - 1) + "\xff" + end},
      {"another name", stream_of("-p r1 r3")},
      {"another parent", stream_of("r2")},
      {"two subvolumes", stream_of("-e -p r1 r2 r3")},
      {"another claim",
       open + send_command(kRename, {{kPath, "f"}, {kTo, "../../../volumes/w"}}) + end},
      {"an earlier round", open + send_command(kRename, {{kPath, "../r1"}, {kTo, "../x"}}) + end},
      {"a link", open + send_command(kRename, {{kPath, "up/r1"}, {kTo, "up/x"}}) + end},
      {"reserved space",
       open +
           send_command(kFallocate, {{kPath, "f"},
                                     {kMode, std::string(4, '\0')},
                                     {kOffset, std::string(8, '\0')},
                                     {kSize, std::string("\0\0\0\1\0\0\0\0", 8)}}) +
           end}};
  for (const auto& [name, bytes] : streams) {
    EXPECT_NE(copy_bytes(bytes), "copied") << name;
    EXPECT_EQ(shell(b->rounds, "flock . ls -I r2; ls ../../volumes"), "r1") << name;
  }
  EXPECT_TRUE(is_equal("r1"));
}

TEST_F(RoundsTest, ADigestSeesEachChangeButNoHoles) {
  auto digest_after = [&](const std::string& script) {
    shell(a->live, script + "; touch -d @1 f; sync -f .");
    return *btrfs::digest(a->live);
  };
  const std::string deep =
      "(for i in {1..30}; do d=$(printf %0200d $i); mkdir -p $d; cd $d; done; ";
  std::set<std::string> seen{digest_after("truncate -s 3M f; echo a >>f")};
  EXPECT_TRUE(seen.contains(digest_after("head -c 3M /dev/zero >f; echo a >>f")));
  EXPECT_EQ(shell(a->live, "fincore -nro PAGES f"), "0");
  for (const std::string& change :
       std::vector<std::string>{"truncate -s 3M f; echo b >>f", "truncate -s 4M f", "chmod 600 f",
                                "chown 5 f", "chmod 700 .", deep + "echo 1 >g)",
                                deep + "echo 2 >g)", "ln -s . l", "ln -sfn .. l", "mv l m"})
    EXPECT_TRUE(seen.insert(digest_after(change)).second) << change;
  EXPECT_TRUE(seen.contains(digest_after("touch ../outside")));
  ASSERT_EQ(::setxattr((a->live + "/f").c_str(), "user.a", "b", 1, 0), 0);
  EXPECT_FALSE(seen.contains(digest_after("true")));
}

}  // namespace
}  // namespace kubus::kubelet

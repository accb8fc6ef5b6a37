// The node's part of backups, with a runtime in memory, a restic that the test plays, and real
// files.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/mount.h>

#include <filesystem>

#include "agents/kubelet/fake/fake_runtime.h"
#include "agents/kubelet/reclaim/reclaimer.h"
#include "agents/kubelet/storage/backups/backup_service.h"
#include "agents/kubelet/storage/backups/staging.h"
#include "agents/kubelet/storage/pool/btrfs.h"
#include "bus/sim/world.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/node/pool/pool_layout.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/net/bytestream/pair.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;
using backups::Job;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

Object pod_with(const std::string& name, const std::string& annotations) {
  const schema::KindInfo& kind = schema::builtin_kind("", "pods");
  std::string text = R"({"metadata":{"namespace":"shop","name":")" + name + R"(","uid":")" + name +
                     R"(","annotations":{)" + annotations +
                     R"(}},"spec":{"containers":[{"name":"c"}],
      "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}})";
  return *Object::from(kind, Payload(*codec::from_json(kind, text, nullptr)));
}

constexpr const char* kBoth = R"("backup.kubus.io/before":"[\"freeze\"]",
    "backup.kubus.io/after":"[\"thaw\"]","backup.kubus.io/timeout":"20s")";

struct Client {
  std::unique_ptr<stream::Stream> stream;
  std::string replies;
  std::optional<Status> end;

  std::string error() const { return end && !*end ? end->error().message : ""; }
  bool held() const {
    auto reply = backups::parse_reply(replies);
    return !end && reply && reply->held;
  }
};

class NodeBackups : public ::testing::Test {
 protected:
  NodeBackups() {
    std::string pattern = ::testing::TempDir() + "backups-XXXXXX";
    dir_ = fs::canonical(::mkdtemp(pattern.data()));
    volume_ = dir_ + "/volumes/pv";
    fs::create_directories(volume_);
    runtime_.add_container("first");
    runtime_.add_container("second");
    start();
  }
  ~NodeBackups() override {
    service_.reset();
    fs::remove_all(dir_);
  }

  void start() {
    service_.reset();
    NodePods pods{[] { return true; }, [this] { return pods_; },
                  [this](const std::string&, const std::string&) { return container_; }};
    auto start_restic = [this](stream::ProgramOptions options) {
      restic_options_ = std::move(options);
      auto [ours, theirs] = stream::make_pair(host_.ports().clock);
      restic_ = std::move(theirs);
      restic_->listen({});
      restic_->open();
      return Result<std::unique_ptr<stream::Stream>>(std::move(ours));
    };
    auto volume_of = [this](const std::string&, const std::string&) {
      const schema::KindInfo& kind = schema::builtin_kind("", "persistentvolumes");
      std::string text =
          R"({"metadata":{"name":"pv"},"spec":{"local":{"path":")" + volume_ + "\"}}}";
      return *Object::from(kind, Payload(*codec::from_json(kind, text, nullptr)));
    };
    service_ = std::make_unique<BackupService>(
        host_.ports(),
        BackupService::Edges{runtime_, std::move(pods), start_restic, [](const std::string&) {},
                             nullptr, take_snapshot_, [this](const auto& done) { done(detects_); },
                             volume_of},
        dir_);
  }

  void pass(int seconds = 1) { world_.run_for(std::chrono::seconds(seconds)); }

  std::unique_ptr<Client> send(Job::Action action, bool replace = false) {
    auto out = std::make_unique<Client>();
    auto [ours, theirs] = stream::make_pair(host_.ports().clock);
    out->stream = std::move(ours);
    stream::Stream::Handlers h;
    h.data = [c = out.get()](stream::Channel, std::string_view bytes) { c->replies += bytes; };
    h.ended = [c = out.get()](const stream::End& end) { c->end = end.status; };
    out->stream->listen(std::move(h));
    service_->serve(std::move(theirs));
    Job job{action, "shop",  {"data"}, "pv",       volume_, true,
            0,      "horse", "t",      "0123abcd", replace, limit_seconds_};
    if (form_ == backups::Form::kTable) {
      out->stream->write(stream::Channel::kIn, backups::kGreeting);
      world_.run_until([&] { return !out->replies.empty(); });
      EXPECT_EQ(std::exchange(out->replies, ""), backups::message_of(backups::Reply(), form_));
    }
    out->stream->write(stream::Channel::kIn, backups::message_of(job, form_));
    pass();
    return out;
  }

  void release(Client& client) {
    client.stream->close(stream::Channel::kIn);
    pass();
  }

  std::vector<std::string> commands() const {
    std::vector<std::string> out;
    for (const std::string& exec : runtime_.execs()) out.push_back(exec.substr(0, exec.find(' ')));
    return out;
  }

  // Returns "READING DATABASE" of a backup during which that file is written, or else its error.
  std::string save_while_writing(const std::string& file) {
    auto hold = send(Job::Action::kHold), save = send(Job::Action::kSave);
    if (save->end) return save->error();
    // The times of files lag behind by up to one tick of the kernel.
    const auto start = fs::file_time_type::clock::now();
    while (!file.empty() && write_in_place(volume_ + file, "new") &&
           fs::last_write_time(volume_ + file) < start) {
    }
    restic_->end({{}, 0});
    pass();
    release(*hold);
    auto [reading, database] = backups::parse_reply(save->replies)->consistency;
    return std::string(name_of(reading)).append(" ").append(name_of(database));
  }

  // Writes what restic would, and ends it.
  void end_restore(int exit_code) {
    std::string restored = restic_options_.directory + "/t/saved";
    fs::create_directory(restored);
    ASSERT_TRUE(write_file(restored + "/file", "restored"));
    restic_->end({{}, exit_code});
    pass();
  }

  bus::sim::World world_{1};
  bus::sim::Host& host_ = world_.add_host("kubelet");
  FakeRuntime runtime_{host_.ports().clock};
  std::string dir_, volume_, container_ = "first";
  std::vector<Object> pods_;
  TakeBackupSnapshot take_snapshot_;
  bool detects_ = false;
  int64_t limit_seconds_ = 0;
  backups::Form form_ = backups::Form::kTable;
  stream::ProgramOptions restic_options_;
  std::unique_ptr<stream::Stream> restic_;
  std::unique_ptr<BackupService> service_;
};

TEST_F(NodeBackups, AnswersAnEarlierReleaseInJson) {
  form_ = backups::Form::kJson;
  EXPECT_THAT(send(Job::Action::kHold)->replies, HasSubstr("\"held\":true}\n"));
}

TEST_F(NodeBackups, CommandsEncloseTheBackupAndASecondOneWaits) {
  pods_ = {pod_with("db", kBoth)};
  auto first = send(Job::Action::kHold), second = send(Job::Action::kHold);
  EXPECT_TRUE(first->held());
  EXPECT_FALSE(second->held());
  EXPECT_THAT(commands(), ElementsAre("freeze"));
  release(*first);
  ASSERT_TRUE(first->end);
  EXPECT_EQ(first->error(), "");
  EXPECT_TRUE(second->held());
  EXPECT_THAT(commands(), ElementsAre("freeze", "thaw", "freeze"));
}

TEST_F(NodeBackups, AfterFollowsAFailureOfBeforeWhoseOutputIsNotInTheError) {
  pods_ = {pod_with("a", kBoth), pod_with("b", kBoth)};
  runtime_.answer_exec("freeze", {"", "password=staple", 2});
  auto hold = send(Job::Action::kHold);
  EXPECT_EQ(hold->error(), "the command \"before\" of Pod a ended with exit code 2");
  EXPECT_THAT(hold->replies, HasSubstr("staple"));
  EXPECT_THAT(commands(), ElementsAre("freeze", "thaw"));
}

TEST_F(NodeBackups, AfterFollowsATimeout) {
  pods_ = {pod_with("db", kBoth)};
  runtime_.hang_exec_of("freeze");
  auto hold = send(Job::Action::kHold);
  pass(20);
  EXPECT_THAT(hold->error(), HasSubstr("didn't end within 20s"));
  EXPECT_THAT(commands(), Contains("thaw"));
}

TEST_F(NodeBackups, PodsShareTheLimitOfTheJob) {
  pods_ = {pod_with("a", kBoth), pod_with("b", kBoth), pod_with("reader", "")};
  limit_seconds_ = 10;
  runtime_.hang_exec_of("freeze");
  auto hold = send(Job::Action::kHold);
  pass(5);
  EXPECT_THAT(hold->error(), HasSubstr("didn't end within 5s, its share of --claim-timeout"));
}

TEST_F(NodeBackups, AFailureOfAfterFailsTheBackup) {
  pods_ = {pod_with("db", kBoth)};
  runtime_.answer_exec("thaw", {"", "", 1});
  auto hold = send(Job::Action::kHold);
  release(*hold);
  EXPECT_THAT(hold->error(), HasSubstr("\"after\" of Pod db ended with exit code 1"));
  pass(10);
  EXPECT_THAT(commands(), ElementsAre("freeze", "thaw"));
}

TEST_F(NodeBackups, AfterRunsOnceWhenTheClientOrTheKubeletIsGone) {
  pods_ = {pod_with("db", kBoth)};
  send(Job::Action::kHold);
  pass();
  EXPECT_THAT(commands(), ElementsAre("freeze", "thaw"));
  auto hold = send(Job::Action::kHold);
  for (int i = 0; i < 2; ++i) {
    start();
    pass(5);
    EXPECT_THAT(commands(), ElementsAre("freeze", "thaw", "freeze", "thaw"));
  }
}

TEST_F(NodeBackups, AContainerThatEndsFailsTheBackupAndGetsAfterWhenItIsBack) {
  pods_ = {pod_with("db", kBoth)};
  auto hold = send(Job::Action::kHold);
  container_ = "";
  release(*hold);
  EXPECT_THAT(hold->error(), HasSubstr("ended during the backup"));
  EXPECT_THAT(send(Job::Action::kHold)->error(), HasSubstr("isn't running"));
  container_ = "second";
  pass(5);
  EXPECT_THAT(commands(), ElementsAre("freeze", "thaw"));
}

TEST_F(NodeBackups, APodWithCommandsThatStartsMeanwhileFailsTheBackup) {
  auto hold = send(Job::Action::kHold);
  pods_ = {pod_with("db", kBoth)};
  release(*hold);
  EXPECT_THAT(hold->error(), HasSubstr("started during the backup"));
}

TEST_F(NodeBackups, AnnotationsAreCheckedBeforeAnyCommandRuns) {
  for (std::string wrong :
       {R"(befor":"x")", R"(before":"[\"a\",")", R"(after":"[1]")", R"(timeout":"0s")",
        R"(database":"oracle")", R"(database":"redis","backup.kubus.io/after":"x")",
        R"(container":"d")", R"(exclude":"a/../../b")"}) {
    pods_ = {pod_with("a", kBoth), pod_with("b", "\"backup.kubus.io/" + wrong)};
    EXPECT_THAT(send(Job::Action::kHold)->error(),
                HasSubstr("backup.kubus.io/" + wrong.substr(0, wrong.find('"')) + " of Pod b"));
  }
  EXPECT_THAT(commands(), ElementsAre());
  auto hooks = backups::hooks_of(pod_with("a", R"("backup.kubus.io/before":"[ \"$A\" ] || b")"));
  ASSERT_TRUE(hooks);
  EXPECT_THAT(hooks->before, ElementsAre("/bin/sh", "-c", "[ \"$A\" ] || b"));
}

TEST_F(NodeBackups, ResticGetsExclusionsAndThePasswordOnlyInItsEnvironment) {
  pods_ = {pod_with("db", R"("backup.kubus.io/exclude":"live")")};
  EXPECT_THAT(send(Job::Action::kSave)->error(), HasSubstr("no longer hold"));
  auto hold = send(Job::Action::kHold), save = send(Job::Action::kSave);
  ASSERT_TRUE(restic_) << save->error();
  EXPECT_THAT(restic_options_.argv, Contains("--exclude=" + volume_ + "/live"));
  EXPECT_THAT(restic_options_.argv, Not(Contains(HasSubstr("horse"))));
  EXPECT_EQ(restic_options_.without_links, volume_);
  EXPECT_EQ(restic_options_.variables["RESTIC_PASSWORD"], "horse");
  auto overlapping = send(Job::Action::kRestore);
  EXPECT_FALSE(overlapping->end) << "it waits for its turn";
  pass(30);
  EXPECT_THAT(overlapping->error(), HasSubstr("in progress"));
  restic_options_.on_line("error: lstat pv/tmp: no such file or directory");
  restic_options_.on_line("snapshot 0123abcd saved");
  restic_->end({{}, 3});
  pass();
  EXPECT_EQ(save->error(), "");
  EXPECT_THAT(save->replies, HasSubstr("0123abcd"));

  save = send(Job::Action::kSave);
  restic_options_.on_line("error: read pv/table: input/output error");
  restic_options_.on_line("error: lstat pv/tmp: no such file or directory");
  restic_->end({{}, 3});
  pass();
  EXPECT_THAT(save->error(), HasSubstr("input/output error"));
}

TEST_F(NodeBackups, ReportsFilesThatChangeAndTheirDatabase) {
  for (const char* folder : {"/pg/pg_wal", "/my/shop", "/cache"})
    fs::create_directories(volume_ + folder);
  for (const char* mark : {"/pg/PG_VERSION", "/my/ibdata1"})
    ASSERT_TRUE(write_file(volume_ + mark, ""));
  ASSERT_TRUE(write_file(volume_ + "/app", "SQLite format 3" + std::string(497, '\0')));
  pods_ = {pod_with("db", R"("backup.kubus.io/exclude":"ca*")")};
  EXPECT_EQ(save_while_writing(""), "unchanged ");
  EXPECT_EQ(save_while_writing("/cache/page"), "unchanged ");
  EXPECT_EQ(save_while_writing("/upload"), "changed ");
  EXPECT_EQ(save_while_writing("/pg/pg_wal/1"), "changed postgres");
  EXPECT_EQ(save_while_writing("/my/shop/t.ibd"), "changed mysql");
  EXPECT_EQ(save_while_writing("/1.incr.aof"), "changed redis");
  EXPECT_EQ(save_while_writing("/app-wal"), "changed sqlite");
  pods_ = {pod_with("db", kBoth)};
  EXPECT_EQ(save_while_writing("/app-wal"), "command ");
}

TEST_F(NodeBackups, ADatabaseWithoutItsCopyFailsTheClaim) {
  fs::create_directories(volume_ + "/pgsql_tmp.kubus-backup/of-an-earlier-backup");
  pods_ = {pod_with("db", R"("backup.kubus.io/database":"postgres")")};
  EXPECT_THAT(save_while_writing(""),
              HasSubstr("no local claim of Pod db has a postgres database"));
}

TEST_F(NodeBackups, ACopyIsSavedEntirelyAndHidesNoOtherDatabase) {
  fs::create_directories(volume_ + "/data/scratch/copy/log");
  ClaimHooks hooks{{"cache"}, {{"copy", backups::Database::kRedis}}};
  EXPECT_EQ(find_databases(volume_, hooks)->copies.at("/data"), "/data/scratch/copy");
  EXPECT_FALSE(find_databases(volume_, {{"*/log"}, hooks.copy_names}));
  ASSERT_TRUE(write_file(volume_ + "/data/scratch/copy/log/PG_VERSION", ""));
  EXPECT_FALSE(find_databases(volume_, hooks));
}

TEST_F(NodeBackups, AMarkStandsForACopyOnlyInASnapshotWithAllItsFiles) {
  fs::create_directories(volume_ + "/data/scratch");
  fs::create_directories(volume_ + "/data/log");
  ASSERT_TRUE(write_file(volume_ + "/data/scratch/copy", ""));
  ClaimHooks hooks{{"cache"}, {{"copy", backups::Database::kPostgres}}};
  EXPECT_THAT(find_databases(volume_, hooks)->kinds, ElementsAre());
  hooks.from_snapshot = true;
  EXPECT_THAT(find_databases(volume_, hooks)->kinds, ElementsAre(backups::Database::kPostgres));
  EXPECT_THAT(find_databases(volume_, hooks)->copies, ElementsAre());
  hooks.excluded = {"*/log"};
  EXPECT_FALSE(find_databases(volume_, hooks));
}

TEST_F(NodeBackups, DetectionNeedsTheSettingAndAPodWithoutOwnChoice) {
  ASSERT_TRUE(write_file(volume_ + "/1.incr.aof", ""));
  auto commands_for = [this](const std::string& annotations) {
    pods_ = {pod_with("db", annotations)};
    const size_t earlier = commands().size();
    release(*send(Job::Action::kHold));
    return commands().size() - earlier;
  };
  EXPECT_EQ(commands_for(""), 0);
  detects_ = true;
  EXPECT_EQ(commands_for(""), 2);
  EXPECT_EQ(commands_for(R"("backup.kubus.io/exclude":"cache")"), 2);
  EXPECT_EQ(commands_for(R"("backup.kubus.io/exclude":"*.aof")"), 0);
  EXPECT_EQ(commands_for(R"("backup.kubus.io/database":"none")"), 0);
  EXPECT_EQ(commands_for(R"("backup.kubus.io/before":"x")"), 1);
}

TEST_F(NodeBackups, OnlyOnePodCopiesADetectedDatabase) {
  ASSERT_TRUE(write_file(volume_ + "/ibdata1", ""));
  detects_ = true;
  pods_ = {pod_with("a", ""), pod_with("b", "")};
  auto hold = send(Job::Action::kHold);
  EXPECT_THAT(commands(), ElementsAre("/bin/sh"));
  container_ = "";
  release(*hold);
  ASSERT_TRUE(hold->end);
  EXPECT_EQ(hold->error(), "") << "a complete copy outlasts its container";
}

TEST_F(NodeBackups, ADetectedDatabaseThatCantBeCopiedIsSavedAsItIs) {
  ASSERT_TRUE(write_file(volume_ + "/1.incr.aof", ""));
  detects_ = true;
  pods_ = {pod_with("db", "")};
  runtime_.answer_exec("/bin/sh", {"it has a password", "", kExplainedFailure});
  EXPECT_EQ(save_while_writing("/1.incr.aof"), "changed redis");
  EXPECT_THAT(commands(), ElementsAre("/bin/sh", "/bin/sh"));
}

TEST_F(NodeBackups, DetectionLeavesOutADatabaseInsideAnother) {
  fs::create_directories(volume_ + "/scratch/copy");
  for (const char* path : {"/app", "/scratch/copy/app"})
    ASSERT_TRUE(write_file(volume_ + path, "SQLite format 3" + std::string(497, '\0')));
  ClaimHooks hooks{
      .excluded = {}, .copy_names = {{"copy", backups::Database::kPostgres}}, .detects = true};
  auto found = find_databases(volume_, hooks);
  ASSERT_TRUE(found);
  EXPECT_THAT(found->kinds, ElementsAre(backups::Database::kPostgres));
  EXPECT_THAT(found->omission, HasSubstr("in the data directory of another"));
}

TEST(CopyRoom, EndsAtEvictionsOrAtKeptFiles) {
  ReclaimOptions options{.thresholds =
                             *parse_thresholds({"nodefs.available<5%,imagefs.available<10%"})};
  Readings now;
  now.of(Signal::kNodeDisk) = {300, 1000};
  EXPECT_EQ(spare_on_node_disk(options, now, false), 200);
  EXPECT_EQ(spare_on_node_disk(options, now, true), 130);
  now.one_disk = false;
  EXPECT_EQ(spare_on_node_disk(options, now, true), 250);
  now.of(Signal::kNodeDisk) = {40, 1000};
  EXPECT_EQ(spare_on_node_disk(options, now, false), 0);
}

TEST_F(NodeBackups, AfterRunsWhenTheClientLeavesDuringTheSnapshot) {
  pods_ = {pod_with("db", kBoth)};
  take_snapshot_ = [](const auto&, const auto&, const auto&) {};
  start();
  send(Job::Action::kHold);
  pass();
  EXPECT_THAT(commands(), ElementsAre("freeze", "thaw"));
}

TEST_F(NodeBackups, ASnapshotFollowsBeforeAndLastsUntilAfter) {
  pods_ = {pod_with("db", kBoth)};
  Result<BackupSnapshot> taken = std::make_shared<BackupSnapshot::element_type>(
      std::map<std::string, std::string>{{"data", dir_ + "/snapshot/pv"}});
  take_snapshot_ = [&](const auto&, const auto&, const auto& done) {
    EXPECT_EQ(commands().back(), "freeze");
    done(taken);
  };
  start();
  EXPECT_EQ(save_while_writing("/1.incr.aof"), "snapshot ");
  EXPECT_EQ(restic_options_.without_links, dir_ + "/snapshot/pv");
  EXPECT_EQ(taken->use_count(), 1);

  taken = Error(Code::kInternal, "the pool is full");
  EXPECT_THAT(send(Job::Action::kHold)->error(), HasSubstr("the pool is full"));
  EXPECT_EQ(commands().back(), "thaw");
}

TEST_F(NodeBackups, ABackupFollowsOneWhoseClientHasGone) {
  auto hold = send(Job::Action::kHold), first = send(Job::Action::kSave),
       second = send(Job::Action::kSave);
  first->stream->end({});
  pass();
  restic_options_.on_line("snapshot 0123abcd saved");
  restic_->end({{}, 0});
  pass();
  EXPECT_THAT(second->replies, HasSubstr("0123abcd"));
}

TEST_F(NodeBackups, ARestoreSetsTheFormerFilesAside) {
  ASSERT_TRUE(write_file(volume_ + "/file", "present"));
  EXPECT_EQ(send(Job::Action::kRestore)->end->error().code, Code::kAlreadyExists);
  auto restore = send(Job::Action::kRestore, true);
  end_restore(0);
  EXPECT_EQ(restore->error(), "");
  EXPECT_EQ(read_or_empty(volume_ + "/file"), "restored");
  EXPECT_EQ(read_or_empty(volume_ + ".old-1/file"), "present");
  EXPECT_FALSE(exists(volume_ + ".kubus-restoring"));
}

TEST_F(NodeBackups, ARestoreThatFailsOrMeetsAPodLeavesThePresentFiles) {
  ASSERT_TRUE(write_file(volume_ + "/file", "present"));
  auto restore = send(Job::Action::kRestore, true);
  end_restore(1);
  EXPECT_THAT(restore->error(), HasSubstr("restic"));

  restore = send(Job::Action::kRestore, true);
  pods_ = {pod_with("late", "")};
  end_restore(0);
  EXPECT_THAT(restore->error(), HasSubstr("in use by Pod late"));
  EXPECT_THAT(send(Job::Action::kRestore, true)->error(), HasSubstr("in use by Pod late"));

  pods_.clear();
  fs::path views = dir_ + "/pods/forced/volumes/kubernetes.io~local-volume";
  fs::create_directories(views);
  fs::create_directory_symlink(volume_, views / "pv");
  restore = send(Job::Action::kRestore, true);
  pass(30);
  EXPECT_THAT(restore->error(), HasSubstr("a deleted Pod"));
  EXPECT_EQ(read_or_empty(volume_ + "/file"), "present");
  EXPECT_FALSE(exists(volume_ + ".kubus-restoring"));
}

TEST_F(NodeBackups, ARestoreWaitsForTheEndOfADeletedPod) {
  fs::path views = dir_ + "/pods/forced/volumes/kubernetes.io~local-volume";
  fs::create_directories(views);
  fs::create_directory_symlink(volume_, views / "pv");
  auto restore = send(Job::Action::kRestore, true);
  pass(10);
  ASSERT_EQ(restore->error(), "");
  EXPECT_EQ(restic_, nullptr);
  fs::remove_all(dir_ + "/pods/forced");
  pass();
  end_restore(0);
  EXPECT_EQ(read_or_empty(volume_ + "/file"), "restored");
}

TEST_F(NodeBackups, AMissingDirectoryAppearsOnlyWithAllItsFiles) {
  fs::remove(volume_);
  pods_ = {pod_with("waiting", "")};
  auto hold = send(Job::Action::kHold);
  EXPECT_THAT(send(Job::Action::kSave)->error(), HasSubstr("is missing"));
  auto restore = send(Job::Action::kRestore);
  EXPECT_FALSE(exists(volume_));
  end_restore(0);
  EXPECT_EQ(restore->error(), "");
  EXPECT_EQ(read_or_empty(volume_ + "/file"), "restored");
}

// A volume on a real btrfs, and a snapshot of it.
class PooledRestore : public NodeBackups {
 protected:
  static constexpr int64_t kVolumeBytes = 8 << 20, kPoolBytes = 256 << 20;

  void SetUp() override {
    if (read_or_empty("/proc/filesystems").find("btrfs") == std::string::npos ||
        !exists("/dev/loop-control") || ::unshare(CLONE_NEWNS) != 0)
      GTEST_SKIP() << "it needs root, btrfs and loop devices";
    ASSERT_EQ(::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr), 0);
    ASSERT_EQ(::mount("disk", dir_.c_str(), "tmpfs", 0, "size=260m"), 0);
    ASSERT_TRUE(pool::set_up_pool_file(dir_, kPoolBytes, 0));
    const pool::PoolLayout pool(dir_);
    volume_ = pool.volume("pv");
    snapshot_ = pool.snapshot("id") + "pv";
    ASSERT_TRUE(btrfs::enforce_quotas(pool.root()));
    ASSERT_TRUE(btrfs::create_subvolume(volume_, kVolumeBytes));
    ASSERT_TRUE(write_file(volume_ + "/file", "first"));
    ASSERT_TRUE(make_directories(pool.snapshot("id")));
    ASSERT_TRUE(btrfs::create_snapshot(volume_, snapshot_));
  }
  void TearDown() override {
    if (!IsSkipped()) {
      EXPECT_TRUE(unmount_below(dir_));
    }
  }

  // Returns the file that has been set aside; "" if there is none.
  std::string restore(const std::function<void()>& before_swap) {
    const Staging staging(volume_, kVolumeBytes);
    EXPECT_TRUE(staging.prepare());
    EXPECT_TRUE(make_directories(staging.target() + "/saved"));
    EXPECT_TRUE(write_file(staging.target() + "/saved/file", "restored"));
    EXPECT_TRUE(staging.sync());
    before_swap();
    EXPECT_TRUE(staging.commit(true, pool::PoolLayout(dir_).snapshot("id")));
    staging.clean_up();
    EXPECT_EQ(read_or_empty(volume_ + "/file"), "restored");
    return read_or_empty(volume_ + ".old-1/file");
  }

  std::string snapshot_;
};

TEST_F(PooledRestore, DeletesFormerFilesThatTheSnapshotHas) {
  EXPECT_EQ(restore([] {}), "");
}

TEST_F(PooledRestore, KeepsAWriteSinceTheSnapshot) {
  auto write = [this] { EXPECT_TRUE(write_in_place(volume_ + "/file", "later")); };
  EXPECT_EQ(restore(write), "later");
}

TEST_F(PooledRestore, KeepsFormerFilesWhoseSnapshotIsGone) {
  EXPECT_EQ(restore([this] { EXPECT_TRUE(btrfs::delete_subvolume(snapshot_)); }), "first");
}

}  // namespace
}  // namespace kubus::kubelet

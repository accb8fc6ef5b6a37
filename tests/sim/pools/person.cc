#include "tests/sim/pools/person.h"

#include <fcntl.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <csignal>

#include "bus/kit/requests.h"
#include "cli/objects/command_group.h"
#include "cli/releases/snapshot_steps.h"
#include "cli/releases/submitting.h"
#include "cli/volumes/reverting.h"
#include "cli/volumes/snapshotting.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/json_fields.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/undo/undo.h"
#include "tests/sim/pools/must.h"

namespace kubus::sim::pools {
namespace {

// A Session waits by running a real loop. On that loop, this bus runs the simulated world.
class WorldBus final : public bus::Bus {
 public:
  WorldBus(Cluster& cluster, boost::asio::io_context& loop)
      : world_(cluster.world), bus_(cluster.outside("person").ports().bus), loop_(loop) {
    advance();
  }

  bool publish(const bus::Subject& subject, ByteView payload, const bus::Subject* reply) override {
    return bus_.publish(subject, payload, reply);
  }
  std::unique_ptr<bus::Subscription> subscribe(const bus::Pattern& pattern,
                                               Handler handler) override {
    return bus_.subscribe(pattern, std::move(handler));
  }
  std::unique_ptr<bus::Subscription> watch_state(StateHandler handler) override {
    return bus_.watch_state(std::move(handler));
  }
  bool connected() const override { return bus_.connected(); }
  size_t max_payload() const override { return bus_.max_payload(); }

 private:
  void advance() {
    boost::asio::post(loop_, [this] {
      world_.run_for(std::chrono::milliseconds(1));
      advance();
    });
  }

  bus::sim::World& world_;
  bus::Bus& bus_;
  boost::asio::io_context& loop_;
};

// The CLI reports its progress there.
class ClosedStderr {
 public:
  ClosedStderr() {
    const int null = ::open("/dev/null", O_WRONLY | O_CLOEXEC);
    ::dup2(null, STDERR_FILENO);
    ::close(null);
  }
  ClosedStderr(const ClosedStderr&) = delete;
  ~ClosedStderr() {
    ::dup2(saved_, STDERR_FILENO);
    ::close(saved_);
  }

 private:
  int saved_ = ::dup(STDERR_FILENO);
};

ObjectKey key_for(std::string_view word, std::string name = "") {
  const schema::KindInfo* kind = schema::builtin_registry().by_user_word(word);
  KUBUS_CHECK(kind != nullptr);
  return {kind, kind->namespaced ? "default" : "", std::move(name)};
}

}  // namespace

Person::Person(Cluster& cluster) {
  bus::HostOptions options;
  options.component = "person";
  options.log_level = bus::Level::kError;
  options.workers = 1;
  options.create_bus = [&](boost::asio::io_context& loop, bus::Clock& /*real*/) {
    return std::make_unique<WorldBus>(cluster, loop);
  };
  kit::ClientOptions client = cluster.client_options("admin");
  client.timeout = std::chrono::minutes(2);  // of real time
  session_ = machine::Session::on_host(std::make_unique<bus::Host>(std::move(options)), client);
  session_->set_time(
      [&clock = cluster.outside("person").ports().clock] { return clock.wall_ns(); });
  // A Host changes these for the entire process.
  survive_broken_invariants(false);
  for (const int number : {SIGINT, SIGTERM}) std::signal(number, SIG_DFL);
}

std::vector<Object> Person::list(std::string_view word) {
  const ObjectKey key = key_for(word);
  return must(session_->list_all(*key.kind, key.ns, "", "")).items;
}

Object Person::find(std::string_view word, const std::string& name) {
  auto found = session_->get(key_for(word, name));
  return !found && found.error().code == Code::kNotFound ? Object() : must(std::move(found));
}

Result<Object> Person::create(std::string_view word, const boost::json::value& object) {
  const ObjectKey key = key_for(word);
  const auto answer = session_->call(must(kit::create_request(*key.kind, key.ns, object, {})));
  if (!answer) return answer.error();
  return inquiry::object_in(*answer, *key.kind, answer->outcome().object());
}

Status Person::patch(const Object& object, const std::string& merge_patch) {
  const auto answer = session_->call(kit::merge_patch_request(object.key(), merge_patch, {}));
  return answer ? Status() : answer.error();
}

Status Person::remove(const Object& object) {
  const auto answer = session_->call(kit::delete_request(object.key(), std::nullopt, {}));
  return answer ? Status() : answer.error();
}

Result<uint64_t> Person::release(const boost::json::value& deployment, const std::string& manager) {
  constexpr std::chrono::minutes kTimeout{10};
  Options options;
  options.flag("no-snapshot", "");
  const cli::Invocation call{must(options.parse({})), {}, schema::builtin_registry()};
  const ObjectKey key = key_for("deployment", string_in(value_in(deployment, "metadata"), "name"));
  cli::begin_slow_command(*session_);
  const auto step = must(cli::step_of(*session_, {"", key, deployment}, {manager}));
  const ClosedStderr closed;
  cli::Script script{key.ns};
  const auto added = cli::add_snapshot_steps(*session_, call, {step}, kTimeout, &script);
  if (!added) return added.error();
  if (Status taken = cli::run_here(*session_, &script).status; !taken) return taken.error();
  return must(cli::send_step(*session_, step, false)).object.revision().value();
}

bool Person::is_offered_data(uint64_t revision) {
  return !cli::hint_at_data(*session_, must(undo::plan_undo(*session_, revision))).empty();
}

Result<undo::UndoPlan> Person::undo_with_data(uint64_t revision, bool dry_run) {
  constexpr int kMaxTries = 5;  // a new status outdates the plan
  undo::UndoPlan plan = must(undo::plan_undo(*session_, revision));
  Status s = cli::add_reverts(*session_, /*is_last=*/false, &plan);
  if (!s) return s.error();
  for (int tries = 0; tries == 0 || (!s && s.error().code == Code::kConflict && tries < kMaxTries);
       ++tries) {
    s = cli::renew_steps(*session_, &plan);
    if (s) s = (dry_run ? undo::dry_run_undo : undo::execute_undo)(*session_, &plan);
  }
  if (s) s = undo::check_complete(plan, "this doesn't return");
  if (!s) return s.error();
  return plan;
}

}  // namespace kubus::sim::pools

#include "tests/sim/alerts/stage.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <memory>
#include <stdexcept>
#include <utility>

#include "agents/kubelet/kubelet.h"
#include "bus/kit/requests.h"
#include "bus/request_subjects.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/bridge/subscriptions/subscriptions.h"
#include "services/history/plan/operations.h"

namespace kubus::sim::alerts {

// The chat and the monitor.
class Stage::Client final : public bridge::HttpClient {
 public:
  Client(Stage& stage, bus::Clock& clock) : stage_(stage), clock_(clock) {}

  void post(bridge::HttpPost request, Done done) override {
    timer_ = clock_.after(std::chrono::milliseconds(50), [this, request, done] {
      if (request.url.host == "monitor.test") {
        stage_.has_heartbeat_ = true;
      } else if (stage_.chat_fails) {
        return done(bridge::ClientAnswer{.status = 503});
      } else {
        const std::string text = string_in(boost::json::parse(request.message.body), "text");
        stage_.record.posts.push_back({stage_.now(), split(text, '\n')});
        stage_.note("CHAT " + text);
      }
      done(bridge::ClientAnswer{.status = 200, .body = "ok"});
    });
  }

 private:
  Stage& stage_;
  bus::Clock& clock_;
  std::unique_ptr<bus::Timer> timer_;
};

Stage::Stage(uint64_t seed, int nodes)
    : cluster_(seed, {.nodes = nodes, .controllers = nodes == 1 ? 1 : 2, .gateways = 0}),
      ports_(cluster_.outside("ann").ports()),
      admin_(ports_, cluster_.client_options("admin")) {
  cluster_.world.keep_trace(false);
  cluster_.on_kubelet = [](Machine& m, bus::Ports, kubelet::KubeletOptions* options) {
    options->node.machine.boot_id = std::to_string(m.power_offs);
  };
  for (const auto& m : cluster_.machines())
    m->runtime = std::make_unique<Containers>(m->host.ports().clock, programs);
  add_sender("subscriptions-0");
  if (nodes > 1) add_sender("subscriptions-1");
  cluster_.start();
  cluster_.world.run_for(std::chrono::seconds(5));
}

void Stage::add_sender(const std::string& name) {
  struct Sender {
    Sender(bus::Ports ports, kit::ClientOptions options, const std::string& identity,
           bridge::TargetFactory make)
        : client(ports, std::move(options)),
          subscriptions(ports, client, {.identity = identity}, std::move(make)) {}
    kit::Client client;
    bridge::Subscriptions subscriptions;
  };
  auto make = [this](bridge::TargetContext context, const boost::json::value& target,
                     const bridge::SecretData& secret) {
    context.http = [this, &clock = context.ports.clock](const std::string&) {
      return std::unique_ptr<bridge::HttpClient>(std::make_unique<Client>(*this, clock));
    };
    return bridge::make_target(std::move(context), target, secret);
  };
  cluster_.add(name, [this, name, make](bus::Ports ports) {
    return std::make_shared<Sender>(ports, cluster_.client_options("subscriptions"), name, make);
  });
}

void Stage::note(const std::string& text) {
  record.diary.push_back(fmt::format("{:5} {}", now(), text));
}

void Stage::write(const Operations& operations) {
  admin_.call(plan::request_of(operations, admin_.kinds()).value(),
              [this](const Result<kit::Answer>& answer) {
                Status status = answer ? Status() : Status(answer.error());
                for (size_t i = 0; status && i < answer->reply().outcomes()->size(); ++i)
                  status = kit::status_of(answer->outcome(i));
                if (!status) refusal_ = status.error().message;
              });
}

void Stage::skip(bus::Duration time) {
  note(fmt::format("{} hours pass", time / std::chrono::hours(1)));
  cluster_.world.jump_wall_clock(time);
}

// ---- faults ----

void Stage::crash(Subject subject) {
  for (int node = 0; node < nodes(); ++node) {
    if (!machine(node).powered || !containers(node).crash(subject)) continue;
    note(fmt::format("{} crashes", kNames.at(subject).name));
    record.crashes.push_back({now(), subject});
    begin_harm(kNames.at(subject).application);
    return at(now() + 1, [this, subject] { end_harm(kNames.at(subject).application); });
  }
}

void Stage::shut_down(int node, const std::function<void()>& done) {
  constexpr int64_t kMoveSeconds = 60;
  auto kubelet = cluster_.process("kubelet-" + machine(node).name).program<kubelet::Kubelet>();
  if (nodes() == 1 || kubelet->move_pods(kMoveSeconds) == MoveProgress::kEnded)
    return stop_pods(node, done);
  at(now() + 1, [this, node, done] { shut_down(node, done); });
}

void Stage::stop_pods(int node, const std::function<void()>& done) {
  constexpr int64_t kGraceSeconds = 30;
  Process& process = cluster_.process("kubelet-" + machine(node).name);
  if (process.program<kubelet::Kubelet>()->pause(kGraceSeconds) != 0)
    return at(now() + 1, [this, node, done] { stop_pods(node, done); });
  at(now() + 1, [this, node, done] {
    power_off(node);
    done();
  });
}

void Stage::set_control_plane(bool on) {
  if (!on) record.sender_deaths.push_back(now());
  for (const auto& process : cluster_.processes()) {
    if (!process->name().starts_with("kubelet-")) on ? process->start() : process->kill();
  }
}

void Stage::power_off(int node) {
  note(machine(node).name + " is off");
  cluster_.process("kubelet-" + machine(node).name).kill();
  containers(node).break_sandbox();
  machine(node).powered = false;
  ++machine(node).power_offs;
  if (nodes() == 1) set_control_plane(false);
}

void Stage::power_on(int node) {
  note(machine(node).name + " boots");
  if (nodes() == 1) set_control_plane(true);
  cluster_.power_on(machine(node));
}

void Stage::interrupt(const std::string& name, int seconds) {
  Process& process = cluster_.process(name);
  if (!process.runs()) return;
  note(fmt::format("{} is away for {} s", name, seconds));
  if (name.starts_with("subscriptions")) record.sender_deaths.push_back(now());
  process.kill();
  at(now() + seconds, [this, &process] {
    if (!process.runs() && (nodes() > 1 || machine(0).powered)) process.start();
  });
}

// ---- the truth ----

Condition Stage::condition_of(Subject subject) {
  if (subject >= kNode1) {
    const int node = subject - kNode1;
    return node >= nodes() || machine(node).powered ? Condition::kWell : Condition::kDown;
  }
  Program& program = programs.at(subject);
  if (program.replicas == 0) return Condition::kWell;
  if (subject == kNightly) {
    for (int node = 0; node < nodes(); ++node)
      program.last_run_failed |= containers(node).age_of_oldest_run() >= run_limit_seconds;
    return program.last_run_failed ? Condition::kDown : Condition::kWell;
  }
  if (program.serving >= program.replicas) return Condition::kWell;
  return program.serving == 0 ? Condition::kDown : Condition::kDegraded;
}

// The Ingress agent publishes the requests of each interval after its end.
void Stage::send_visitors() {
  const int64_t wall = ports_.clock.wall_seconds();
  const int64_t start = wall - wall % requests::kIntervalSeconds;
  if (visits_.start != start && !visits_.rows.empty()) {
    ports_.bus.publish(bus::request_figures(admin_.subjects(), "shop", "ingresses", "front", "n1"),
                       as_bytes(requests::encode(visits_)));
    visits_.rows.clear();
  }
  visits_.start = start;
  if (!has_visitors || (nodes() == 1 && !machine(0).powered)) return;
  const bool works =
      programs[kWeb].serving > 0 && present_fault(programs, kWeb) != Fault::kAnswers500;
  for (int i = 0; i < 3; ++i) visits_.rows[{"shop.test/", "web", ""}].count(works ? 200 : 503, 5);
}

void Stage::run_second() {
  while (!agenda_.empty() && agenda_.begin()->first <= now())
    agenda_.extract(agenda_.begin()).mapped()();
  std::array<int, kSubjects> serving{};
  for (int node = 0; node < nodes(); ++node) containers(node).run_second(&serving);
  for (size_t i = 0; i < programs.size(); ++i) programs.at(i).serving = serving.at(i);
  send_visitors();
  cluster_.world.run_for(std::chrono::seconds(1));
  if (!refusal_.empty()) throw std::runtime_error("a command has failed: " + refusal_);

  auto runs = [&](std::string_view prefix) {
    return std::ranges::any_of(cluster_.processes(), [&](const auto& process) {
      return process->name().starts_with(prefix) && process->runs();
    });
  };
  Second second{.wall = ports_.clock.wall_seconds(),
                .can_alert = !chat_fails && runs("subscriptions") && runs("controllers"),
                .has_heartbeat = std::exchange(has_heartbeat_, false)};
  for (int i = 0; i < kSubjects; ++i) {
    const Application application = kNames.at(i).application;
    second.conditions.at(i) = condition_of(static_cast<Subject>(i));
    const bool recovers = !record.seconds.empty() && record.seconds.back().harmed.at(application) &&
                          second.conditions.at(i) != Condition::kWell;
    second.harmed.at(application) |= faults_.at(application) > 0 || recovers;
  }
  record.seconds.push_back(second);
}

void Stage::run(int steady_seconds) {
  for (int steady = 0; steady < steady_seconds; ++steady) {
    const auto before = record.seconds.empty() ? Second() : record.seconds.back();
    run_second();
    const Second& second = record.seconds.back();
    for (int i = 0; i < kSubjects; ++i) {
      constexpr std::array kWords{"well", "degraded", "down"};
      if (second.conditions.at(i) == before.conditions.at(i)) continue;
      note(fmt::format("  {} is {}", kNames.at(i).name,
                       kWords.at(static_cast<size_t>(second.conditions.at(i)))));
    }
    const bool is_unsettled = std::ranges::any_of(
        second.conditions, [](Condition condition) { return condition != Condition::kWell; });
    if (!agenda_.empty() || is_unsettled) steady = 0;
    if (now() > std::chrono::hours(3) / std::chrono::seconds(1))
      throw std::runtime_error("the applications don't recover");
  }
}

}  // namespace kubus::sim::alerts

#include <fmt/format.h>
#include <signal.h>

#include <cstdio>
#include <ctime>
#include <limits>
#include <optional>

#include "agents/machine/interface/commands.h"
#include "agents/machine/settings/choices.h"
#include "agents/machine/setup/bus_config.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/settings.h"
#include "agents/machine/supervisor/supervisor.h"
#include "bus/kit/requests.h"
#include "bus/nats/jetstream.h"
#include "services/common/host/os/files.h"

namespace kubus::machine::commands {
namespace verb_stream {
namespace {

constexpr auto kTimeout = std::chrono::seconds(20);
constexpr auto kTimeoutOfOthers = std::chrono::seconds(3);
constexpr auto kPollEvery = std::chrono::milliseconds(50);

// A connection to the NATS account of the stream on one machine, with all permissions.
struct StreamAccount {
  std::string machine;  // "": the control plane has only this one
  std::unique_ptr<bus::NatsBus> connection;
  std::unique_ptr<bus::JetStream> log;
};

Result<std::vector<StreamAccount>> open_accounts(Session& session) {
  auto credentials = bus::read_credentials(session.layout().credentials("stream-admin"));
  if (!credentials)
    return Error(Code::kUnavailable,
                 "this cluster has no stream; `kubus stream enable` creates it");
  std::vector<StreamAccount> out;
  auto ports = session.host().ports();
  auto add = [&](const std::string& machine) {
    auto connection = session.host().connect(*credentials);
    auto log = std::make_unique<bus::JetStream>(
        *connection, ports.clock, ports.random,
        bus::JetStreamOptions{.cluster = ClusterName(credentials->cluster),
                              .actor = Actor(credentials->actor)});
    out.push_back({machine, std::move(connection), std::move(log)});
  };
  auto list = machine::read_machine_list(session.layout());
  if (!list) return list.error();
  for (const machine::PlaneMachine& each : list->machines) {
    credentials->servers = {each.nodes_url()};
    credentials->file.clear();
    add(each.name);
  }
  if (out.empty()) add("");
  return out;
}

// Returns the state of the stream, and waits for the server to accept us and to create it.
Result<bus::LogPlace> state_of(Session& session, StreamAccount& account, bus::Duration timeout) {
  auto& clock = session.host().ports().clock;
  bus::Instant deadline = clock.now() + timeout;
  for (;;) {
    Result<bus::LogPlace> place =
        Error(Code::kUnavailable, "the bus server doesn't answer, or has no stream");
    if (account.connection->connected()) {
      place = session.await<bus::LogPlace>([&](auto done) { account.log->look(done); });
    }
    if (place || clock.now() >= deadline) return place;
    if (!session.run_for(kPollEvery)) return Error(Code::kTimeout, "interrupted");
  }
}

Result<uint64_t> newest_revision(Session& session) {
  auto answer =
      session.call(kit::events_after_request({}, Revision(std::numeric_limits<uint64_t>::max())));
  if (!answer) return answer.error();
  return answer->outcome().revision();
}

std::string text_of_copy(const bus::LogPlace& place, uint64_t head) {
  constexpr double kMega = 1e6;
  std::string held = place.first > place.last
                         ? "empty"
                         : fmt::format("revisions {} to {}{}", place.first, place.last,
                                       place.whole ? "" : ", with gaps");
  return fmt::format("{}; the cluster is at revision {}; {:.1f} MB, {} durable consumers", held,
                     head, static_cast<double>(place.bytes) / kMega, place.readers);
}

// Prints a line for each machine. Fails if none has the stream.
Status print_state(Session& session, bus::Duration timeout_of_others) {
  auto accounts = open_accounts(session);
  if (!accounts) return accounts.error();
  std::string name = bus::EventStreamSubjects(session.client().options().cluster).stream();
  bool found = false;
  for (StreamAccount& account : *accounts) {
    auto place = state_of(session, account, account.machine.empty() ? kTimeout : timeout_of_others);
    if (!place && account.machine.empty()) return place.error();
    auto head = newest_revision(session);
    if (!head) return head.error();
    found = found || place;
    std::printf("stream %s%s%s: %s\n", name.c_str(), account.machine.empty() ? "" : " on ",
                account.machine.c_str(),
                (place ? text_of_copy(*place, *head) : place.error().message).c_str());
  }
  return found ? Status() : Error(Code::kUnavailable, "no machine serves the stream");
}

// Writes the config and makes the supervisor read it, if one runs. Other machines of the control
// plane adopt the change.
Status apply(const Layout& layout, ClusterConfig config, bool deletes = false) {
  config.stream_changed =
      std::max(config.stream_changed + 1, static_cast<uint64_t>(::time(nullptr)) * 1000);
  if (deletes) config.stream_deleted = config.stream_changed;
  if (config.follows_store) choose_setting("streamEvents", &config);
  if (Status s = write_config(layout, config); !s) return s;
  machine::remove_deleted_streams(config, layout);
  if (pid_t pid = lock_owner(layout.lock()); pid != 0) ::kill(pid, SIGHUP);
  if (std::string pending = await_shared_settings(layout); !pending.empty())
    std::fprintf(stderr, "Warning: %s\n", pending.c_str());
  return {};
}

Status remove(Session& session, StreamAccount& account) {
  auto removed = session.await<bool>([&](auto done) {
    account.log->remove([done](Status s) { s ? done(true) : done(s.error()); });
  });
  return removed ? Status() : Status(removed.error());
}

// kubus-stream notices the deletion and creates the stream again from the history.
Status rebuild(const Command& call) {
  auto session = open_session(call);
  if (!session) return session.error();
  auto accounts = open_accounts(**session);
  if (!accounts) return accounts.error();
  auto await_all = [&](const std::string& problem) -> Status {
    for (StreamAccount& account : *accounts) {
      auto place = state_of(**session, account, kTimeout);
      if (place) continue;
      std::string where = account.machine.empty() ? "" : account.machine + ": ";
      return Error(place.error().code,
                   fmt::format("{}: {}{}", problem, where, place.error().message));
    }
    return {};
  };
  if (Status s = await_all("nothing was deleted"); !s) return s;
  for (StreamAccount& account : *accounts) {
    if (Status s = remove(**session, account); !s) return s;
  }
  if (Status s = await_all("the stream isn't rebuilt yet"); !s) return s;
  std::printf("rebuilt the stream from the history; its durable consumers are deleted\n");
  return {};
}

Status enable(const Command& call, const Layout& layout, ClusterConfig config) {
  config.stream = true;
  if (call.options.has("max-bytes")) {
    config.stream_max_bytes = static_cast<uint64_t>(call.options.number("max-bytes"));
    if (config.follows_store) choose_setting("streamMaxBytes", &config);
  }
  if (Status s = apply(layout, config); !s) return s;
  if (lock_owner(layout.lock()) == 0) {
    std::printf("the next `kubus up` creates the stream\n");
    return {};
  }
  auto session = open_session(call);
  if (!session) return session.error();
  // The supervisor creates the credentials.
  auto& clock = (*session)->host().ports().clock;
  bus::Instant deadline = clock.now() + kTimeout;
  while (!exists(layout.credentials("stream-admin")) && clock.now() < deadline) {
    if (!(*session)->run_for(kPollEvery)) return Error(Code::kTimeout, "interrupted");
  }
  return print_state(**session, kTimeout);
}

Status disable(const Command& call, const Layout& layout, ClusterConfig config) {
  if (!config.stream) return Error(Code::kBadRequest, "this cluster has no stream");
  config.stream = false;
  if (Status s = apply(layout, config, call.options.flag("delete")); !s) return s;
  std::printf("disabled the stream\n");
  return {};
}

Status run(const Command& call) {
  std::string what = call.words.empty() ? "" : call.words[0];
  Layout layout = layout_of(call.options.text("state"));
  auto config = read_config(layout);
  if (!config) return config.error();
  if (what == "enable") return enable(call, layout, *config);
  if (what == "disable") return disable(call, layout, *config);
  if (what != "status" && what != "rebuild")
    return Error(Code::kBadRequest, "usage: kubus stream enable, status, rebuild or disable");
  if (!config->stream)
    return Error(Code::kUnavailable,
                 "this cluster has no stream; `kubus stream enable` creates it");
  if (what == "rebuild") return rebuild(call);
  auto session = open_session(call);
  if (!session) return session.error();
  return print_state(**session, kTimeoutOfOthers);
}

}  // namespace
}  // namespace verb_stream

Status run_stream(const Command& call) {
  return verb_stream::run(call);
}

}  // namespace kubus::machine::commands

#include <signal.h>

#include <cstdio>
#include <limits>
#include <optional>

#include "agents/machine/state/control_plane.h"
#include "agents/machine/supervisor/supervisor.h"
#include "bus/kit/requests.h"
#include "bus/nats/jetstream.h"
#include "cli/command/session.h"
#include "services/common/os/files.h"

namespace kubus::cli::verb_stream {
namespace {

constexpr auto kTimeout = std::chrono::seconds(20);
constexpr auto kPollEvery = std::chrono::milliseconds(50);

void declare(Options* options) {
  options
      ->number("max-bytes", "N",
               "enable: size at which the stream drops its oldest events; 0: no limit")
      .range(0, INT64_MAX);
  options->flag("delete", "disable: also delete the events and durable consumers");
}

// A connection to the NATS account of the stream, with all permissions.
struct StreamAccount {
  std::unique_ptr<bus::NatsBus> connection;
  std::unique_ptr<bus::JetStream> log;
};

Result<StreamAccount> open_account(Session& session) {
  auto credentials = bus::read_credentials(session.layout().credentials("stream-admin"));
  if (!credentials)
    return Error(Code::kUnavailable,
                 "this cluster has no stream; `kubus stream enable` creates it");
  StreamAccount out;
  auto ports = session.host().ports();
  out.connection = session.host().connect(*credentials);
  out.log = std::make_unique<bus::JetStream>(
      *out.connection, ports.clock, ports.random,
      bus::JetStreamOptions{.cluster = ClusterName(credentials->cluster),
                            .actor = Actor(credentials->actor)});
  return out;
}

// Returns the state of the stream, and waits for the server to accept us and to create it.
Result<bus::LogPlace> state_of(Session& session, StreamAccount& account, bus::Duration timeout) {
  auto& clock = session.host().ports().clock;
  bus::Instant deadline = clock.now() + timeout;
  for (;;) {
    Result<bus::LogPlace> place = Error(Code::kUnavailable, "the bus server has no stream");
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

Status print_state(Session& session, bus::Duration timeout) {
  auto account = open_account(session);
  if (!account) return account.error();
  auto place = state_of(session, *account, timeout);
  if (!place) return place.error();
  auto head = newest_revision(session);
  if (!head) return head.error();
  std::printf("stream %s: ",
              bus::EventStreamSubjects(session.client().options().cluster).stream().c_str());
  if (place->first > place->last) {
    std::printf("empty");
  } else {
    std::printf("revisions %llu to %llu%s", static_cast<unsigned long long>(place->first),
                static_cast<unsigned long long>(place->last), place->whole ? "" : ", with gaps");
  }
  constexpr double kMega = 1e6;
  std::printf("; the cluster is at revision %llu; %.1f MB, %llu durable consumers\n",
              static_cast<unsigned long long>(*head), static_cast<double>(place->bytes) / kMega,
              static_cast<unsigned long long>(place->readers));
  return {};
}

// Writes the config and makes the supervisor read it, if one runs.
Status apply(const Layout& layout, const ClusterConfig& config) {
  if (Status s = write_config(layout, config); !s) return s;
  if (pid_t pid = lock_owner(layout.lock()); pid != 0) ::kill(pid, SIGHUP);
  return {};
}

Status remove(Session& session, StreamAccount& account) {
  auto removed = session.await<bool>([&](auto done) {
    account.log->remove([done](Status s) { s ? done(true) : done(s.error()); });
  });
  return removed ? Status() : Status(removed.error());
}

// kubus-stream notices the deletion and creates the stream again from the history.
Status rebuild(const Invocation& call) {
  auto session = open_session(call);
  if (!session) return session.error();
  auto account = open_account(**session);
  if (!account) return account.error();
  if (auto place = state_of(**session, *account, kTimeout); !place) return place.error();
  if (Status s = remove(**session, *account); !s) return s;
  if (auto place = state_of(**session, *account, kTimeout); !place) return place.error();
  std::printf("rebuilt the stream from the history; its durable consumers are deleted\n");
  return {};
}

Status enable(const Invocation& call, const Layout& layout, ClusterConfig config) {
  if (is_replicated(layout))
    return Error(Code::kBadRequest, "a control plane on several machines can't have the stream");
  config.stream = true;
  if (call.options.has("max-bytes"))
    config.stream_max_bytes = static_cast<uint64_t>(call.options.number("max-bytes"));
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

Status disable(const Invocation& call, const Layout& layout, ClusterConfig config) {
  if (!config.stream) return Error(Code::kBadRequest, "this cluster has no stream");
  if (call.options.flag("delete")) {
    auto session = open_session(call);
    if (!session) return session.error();
    auto account = open_account(**session);
    if (!account) return account.error();
    if (auto place = state_of(**session, *account, kTimeout);
        !place && place.error().code != Code::kNotFound)
      return place.error();
    // Disables it first; otherwise kubus-stream would create it again.
    config.stream = false;
    if (Status s = write_config(layout, config); !s) return s;
    if (Status s = remove(**session, *account); !s) return s;
  }
  config.stream = false;
  if (Status s = apply(layout, config); !s) return s;
  std::printf("disabled the stream\n");
  return {};
}

Status run(const Invocation& call) {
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
  return print_state(**session, kTimeout);
}

}  // namespace

extern const Verb kVerb{
    .name = "stream",
    .group = VerbGroup::kIntegration,
    .summary = "Keep all events in a JetStream stream, for durable NATS consumers",
    .usage = {"stream enable [--max-bytes N]", "stream status", "stream rebuild",
              "stream disable [--delete]"},
    .details = "`rebuild` creates the stream again from the history and deletes its consumers.",
    .examples = {{"kubus stream enable --max-bytes 1000000000"},
                 {"kubus user create shipper --may stream:pods --out shipper.json"},
                 {"kubus stream status"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_stream

#include "agents/kubelet/stream/stream_service.h"

#include <algorithm>

#include "agents/kubelet/storage/moves/move_files.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/ip.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/backups/names.h"
#include "services/common/kinds/kept/calls.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/standbys.h"

namespace kubus::kubelet {
namespace {

constexpr uint16_t kVersion = 1;
// From a command's arrival. Its expires_ms refers to the store's clock, which may differ from ours.
constexpr bus::Duration kTicketTime = std::chrono::seconds(30);
// How long a stream waits for the first lists; less than clients wait for it to open.
constexpr bus::Duration kListsTime = std::chrono::seconds(20);
constexpr bus::Duration kListsCheck = std::chrono::milliseconds(50);

const wire::StreamCommand* verified(ByteView bytes) {
  flatbuffers::Verifier verifier(bytes.data(), bytes.size());
  if (bytes.size() < 8 || !verifier.VerifyBuffer<wire::StreamCommand>(nullptr)) return nullptr;
  const auto* command = flatbuffers::GetRoot<wire::StreamCommand>(bytes.data());
  bool whole = command->version() == kVersion && command->ticket() && command->client_key() &&
               command->operation() && command->uid() && command->connect();
  return whole ? command : nullptr;
}

LogOptions log_options(const wire::ConnectT& c, int64_t until) {
  LogOptions out;
  out.follow = c.follow;
  out.timestamps = c.timestamps;
  if (c.tail_lines) out.tail_lines = *c.tail_lines;
  if (c.limit_bytes) out.limit_bytes = *c.limit_bytes;
  out.since_ns = c.since;
  out.until_ns = until;
  return out;
}

std::string in_pod(const wire::StreamCommandT& c) {
  return "container \"" + c.container + "\" in pod \"" + c.name + "\"";
}

// Rejects unspecified, loopback, link-local and multicast addresses, and IPv4 inside IPv6: services
// of the machine or of its cloud answer there.
bool is_proxyable(const std::string& text) {
  auto address = ip::parse_address(text);
  if (!address) return false;
  for (const char* range : {"0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/4", "::/64",
                            "fe80::/10", "ff00::/8"}) {
    if (ip::parse_range(range)->contains(*address)) return false;
  }
  return true;
}

}  // namespace

StreamService::StreamService(bus::Ports ports, Runtime& runtime, stream::StreamHost& host,
                             const bus::Subjects& subjects, Identity identity, FindPod find,
                             HasListed has_listed, ServePages pages, Keeper* keeper)
    : ports_(ports),
      runtime_(runtime),
      host_(host),
      identity_(std::move(identity)),
      find_(std::move(find)),
      has_listed_(std::move(has_listed)),
      pages_(std::move(pages)),
      keeper_(keeper) {
  commands_ = ports_.bus.subscribe(subjects.node_commands(NodeName(identity_.node)),
                                   [this](bus::Message m) { on_command(m); });
}

StreamService::~StreamService() = default;

void StreamService::on_command(const bus::Message& message) {
  Payload payload = Payload::copy_of(message.payload.view());
  const wire::StreamCommand* read = verified(payload.view());
  if (!read) return ports_.log.warn("malformed command on " + message.subject);
  auto owned = std::make_shared<wire::StreamCommandT>();
  read->UnPackTo(owned.get());
  Command command = owned;
  Status s = host_.expect({command->ticket, command->client_key}, kTicketTime,
                          [this, command](Opened opened) { serve(command, std::move(opened)); });
  if (!s) ports_.log.warn(command->operation + " for " + command->user + ": " + s.error().message);
}

void StreamService::serve(const Command& command, Opened opened) {
  if (command->operation == "kubelet" && pages_) return pages_(std::move(opened));
  if (keeper_ && (command->operation == kept::kLog || command->operation == kept::kUsage ||
                  kept::is_about_traffic(command->operation)))
    return serve_kept(command, std::move(opened));
  const bool of_standby = command->operation == standbys::kStream;
  if ((of_standby || command->operation == moves::kStream) && move_files_) {
    CopyRequest request{command->namespace_, command->name, command->uid, command->connect->command,
                        of_standby};
    return move_files_->accept(request, command->ticket, std::move(opened));
  }
  if (!has_listed_())
    return await_lists(command, hold(std::move(opened)), ports_.clock.now() + kListsTime);
  if (keeper_ && command->operation == kept::kLogSearch)
    return serve_search(command, std::move(opened));
  if (command->operation == backups::kStream) {
    if (backups_) return backups_(std::move(opened));
    return opened->end({Error(Code::kMethodNotAllowed, "the node has no disk")});
  }
  auto view = find_(command->uid);
  if (!view) {
    return opened->end({Error(Code::kNotFound, "pod \"" + command->name + "\" is not on node \"" +
                                                   identity_.node + "\"")});
  }
  if (command->operation == "log") return serve_log(*command, *view, std::move(opened));
  if (command->operation == "portforward") return serve_port(command, *view, std::move(opened));
  if (command->operation == "proxy") return serve_proxy(command, *view, std::move(opened));
  if (command->operation == "exec" || command->operation == "attach")
    return serve_process(command, *view, std::move(opened));
  opened->end({Error(Code::kMethodNotAllowed, "this kubelet doesn't serve " + command->operation)});
}

void StreamService::await_lists(const Command& c, const std::shared_ptr<Waiting>& waiting,
                                bus::Instant deadline) {
  if (waiting->gone) return;
  if (has_listed_()) return serve(c, std::move(waiting->client));
  if (ports_.clock.now() >= deadline) {
    return waiting->client->end(
        {Error(Code::kUnavailable, "the kubelet of node \"" + identity_.node +
                                       "\" hasn't listed its Pods and containers yet")});
  }
  auto at = retries_.emplace(retries_.end());
  *at = ports_.clock.after(kListsCheck, [this, at, c, waiting, deadline] {
    await_lists(c, waiting, deadline);
    retries_.erase(at);
  });
}

// ---- processes and ports ----

std::shared_ptr<StreamService::Waiting> StreamService::hold(Opened opened) {
  auto waiting = std::make_shared<Waiting>();
  waiting->client = std::move(opened);
  stream::Stream::Handlers h;
  h.ended = [weak = std::weak_ptr<Waiting>(waiting)](const stream::End&) {
    if (auto w = weak.lock()) w->gone = true;
  };
  waiting->client->listen(std::move(h));
  return waiting;
}

StreamService::OnRuntimeStream StreamService::joiner(std::shared_ptr<Waiting> waiting) {
  return lifetime_.bind([this, waiting](Result<Opened> runtime) {
    if (waiting->gone) return;
    if (!runtime) return waiting->client->end({runtime.error()});
    auto at = bridges_.emplace(bridges_.end());
    auto over = lifetime_.bind([this, at](const stream::End&) {
      // Destroyed after the current call, which is its own.
      auto gone = std::make_shared<std::unique_ptr<stream::Bridge>>(std::move(*at));
      bridges_.erase(at);
      ports_.workers.run(
          "streams", [] {}, [gone] {});
    });
    stream::Stream& client = *waiting->client;
    *at = std::make_unique<stream::Bridge>(std::move(waiting->client), *std::move(runtime),
                                           std::move(over));
    client.open();
  });
}

void StreamService::serve_process(const Command& c, const PodWorkers::View& view, Opened opened) {
  const ContainerStatus* run = view.observed.latest(c->container);
  if (!run || !runs(*run))
    return opened->end({Error(Code::kBadRequest, in_pod(*c) + " is not running")});
  StreamOptions options{c->connect->command, c->connect->in, c->connect->out, c->connect->err,
                        c->connect->tty};
  auto waiting = hold(std::move(opened));
  if (c->operation == "exec") return runtime_.open_exec(run->id, options, joiner(waiting));
  runtime_.open_attach(run->id, options, joiner(waiting));
}

void StreamService::serve_port(const Command& c, const PodWorkers::View& view, Opened opened) {
  const SandboxStatus* sandbox = view.observed.sandbox();
  if (!sandbox || !sandbox->ready)
    return opened->end({Error(Code::kBadRequest, "pod \"" + c->name + "\" is not running")});
  runtime_.open_port(sandbox->id, c->connect->port, joiner(hold(std::move(opened))));
}

// Unlike a forwarded port, this doesn't reach what listens on the Pod's loopback interface. Users
// can write the addresses in the API, so the runtime must confirm the one in the command.
void StreamService::serve_proxy(const Command& c, const PodWorkers::View& view, Opened opened) {
  const SandboxStatus* sandbox = view.observed.sandbox();
  std::string address = c->connect->command.empty() ? "" : c->connect->command[0];
  if (!sandbox || !sandbox->ready || address.empty())
    return opened->end({Error(Code::kUnavailable, "pod \"" + c->name + "\" is not running")});
  std::vector<std::string> own = sandbox->ips;
  if (own.empty()) own = {identity_.address, identity_.ipv6_address};
  if (std::find(own.begin(), own.end(), address) == own.end() || !is_proxyable(address)) {
    return opened->end(
        {Error(Code::kBadRequest,
               "the address " + address + " is not allowed for pod \"" + c->name + "\"")});
  }
  host_.dial(address, c->connect->port, joiner(hold(std::move(opened))));
}

// ---- logs ----

void StreamService::serve_log(const wire::StreamCommandT& c, const PodWorkers::View& view,
                              Opened opened) {
  for (const char* question : {containers::kListImageVolumes, containers::kCheckTransientVolumes}) {
    if (c.connect->command == std::vector<std::string>{question})
      return serve_volumes(c, view, std::move(opened));
  }
  auto run = run_of(c, view);
  if (!run) return opened->end({run.error()});
  auto ended = [this, uid = c.uid, id = (*run)->id] { return !runs_still(uid, id); };
  send_log({log_path(c.uid, **run), ""}, c, 0, std::move(ended), std::move(opened));
}

std::string StreamService::log_path(const std::string& uid, const ContainerStatus& run) const {
  return identity_.log_dir(uid) + "/" + run.name + "/" + std::to_string(run.attempt) + ".log";
}

void StreamService::send_log(const RunFiles& files, const wire::StreamCommandT& c, int64_t until,
                             std::function<bool()> ended, Opened opened) {
  auto at = logs_.emplace(logs_.end());
  auto over = lifetime_.bind([this, at] {
    // Destroyed after the current call, which is its own.
    auto gone = std::make_shared<std::unique_ptr<LogStream>>(std::move(*at));
    logs_.erase(at);
    ports_.workers.run(
        "logs", [] {}, [gone] {});
  });
  *at = std::make_unique<LogStream>(ports_, std::move(opened), files.live,
                                    log_options(*c.connect, until), std::move(ended),
                                    std::move(over), files.kept);
}

Result<const ContainerStatus*> StreamService::run_of(const wire::StreamCommandT& c,
                                                     const PodWorkers::View& view) const {
  const ContainerStatus* latest = view.observed.latest(c.container);
  bool began = latest && (runs(*latest) || ended(*latest));
  if (!c.connect->previous) {
    if (began) return latest;
    const ContainerStatus* before = view.observed.previous(c.container);
    if (before) return before;
    const ContainerMemory& memory = view.memory->of(c.container);
    std::string why = memory.reason.empty() ? "ContainerCreating" : memory.reason;
    return Error(Code::kBadRequest, in_pod(c) + " is waiting to start: " + why);
  }
  // A container that waits for a restart has ended: its last run is the previous one.
  for (const DesiredContainer& d : view.desired.containers) {
    if (d.name == c.container && !d.stopped && latest && ended(*latest) &&
        wants_restart(view.desired, d, *latest))
      return latest;
  }
  const ContainerStatus* previous = view.observed.previous(c.container);
  if (previous) return previous;
  return Error(Code::kBadRequest, "previous terminated " + in_pod(c) + " not found");
}

bool StreamService::runs_still(const std::string& uid, const std::string& container_id) const {
  auto view = find_(uid);
  if (!view) return false;
  for (const ContainerStatus& c : view->observed.containers) {
    if (c.id == container_id) return runs(c);
  }
  return false;
}

}  // namespace kubus::kubelet

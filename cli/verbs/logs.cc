#include <fmt/format.h>

#include <cstdio>

#include "cli/history/arguments.h"
#include "cli/objects/resources.h"
#include "cli/output/standard_stream.h"
#include "cli/requests/access_log.h"
#include "cli/streams/pod_logs.h"
#include "cli/streams/pod_streams.h"
#include "cli/streams/recorded_log.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::cli::verb_logs {
namespace {

void declare(Options* options) {
  options->text("namespace,n", "NAME", "Namespace", "default");
  options->text("selector,l", "SELECTOR",
                "The Pods with these labels; their last 10 lines unless --tail is given");
  options->flag("prefix", "With -l: start each line with the names of Pod and container");
  options->flag("follow,f", "Print new lines until the container ends");
  options->text("at", "POINT",
                "The log as it was at this revision, time or age, also of a deleted Pod; --since "
                "and --tail count back from there");
  options->flag("previous,p", "Logs of the container's previous run");
  options->text("container,c", "NAME", "Container; needed if the Pod has several");
  options->number("tail", "N", "Only the last N lines; -1: all", -1).range(-1, INT64_MAX);
  options->text("since", "TIME", "Only lines that are younger, as in 90s, 5m or 1h30m");
  options->flag("unmatched",
                "The requests that matched no Ingress or HTTPRoute; for administrators");
  options->flag("timestamps", "Start each line with its time");
  options->number("limit-bytes", "N", "Print at most N bytes; 0: no limit", 0).range(0, INT64_MAX);
}

Result<wire::ConnectT> connect_of(const Invocation& call, int64_t now_ns) {
  wire::ConnectT out;
  const OptionValues& o = call.options;
  out.out = true;
  out.container = o.text("container");
  out.follow = o.flag("follow");
  out.previous = o.flag("previous");
  out.timestamps = o.flag("timestamps");
  if (int64_t tail = o.number("tail"); tail >= 0) out.tail_lines = tail;
  if (int64_t limit = o.number("limit-bytes"); limit > 0) out.limit_bytes = limit;
  if (!o.has("since")) return out;
  auto age = parse_duration(o.text("since"));
  if (!age)
    return Error(Code::kBadRequest,
                 "--since takes a time such as 90s or 1h30m, not \"" + o.text("since") + "\"");
  out.since = now_ns - age->count();
  return out;
}

// Returns the container that kubectl chooses.
std::string default_container(const Object& pod) {
  if (auto named = pod.annotation("kubectl.kubernetes.io/default-container"))
    return std::string(*named);
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  if (spec == nullptr || spec->containers() == nullptr || spec->containers()->size() == 0)
    return "";
  return string_of(spec->containers()->Get(0)->name());
}

Status print_selected(Session& session, const Invocation& call, wire::ConnectT connect,
                      const ReadPoint& at) {
  constexpr int64_t kSelectedTail = 10;
  const std::string& ns = call.options.text("namespace");
  auto pods = inquiry::read_objects(session, {&schema::builtin_kind("", "pods"), ns, {}},
                                    call.options.text("selector"), "", at.revision);
  if (!pods) return pods.error();
  if (pods->empty()) std::fprintf(stderr, "nothing found in namespace %s\n", ns.c_str());
  if (!call.options.given("tail")) connect.tail_lines = kSelectedTail;
  std::vector<LogRequest> requests;
  for (const Object& pod : *pods) {
    LogRequest& r = requests.emplace_back(LogRequest{{ns, std::string(pod.name())}, connect, ""});
    if (at.revision) r.at_ns = at.time_ns;
    if (r.connect.container.empty()) r.connect.container = default_container(pod);
    if (call.options.flag("prefix"))
      r.prefix = printable(fmt::format("[pod/{}/{}] ", pod.name(), r.connect.container));
  }
  return print_pod_logs(session, requests);
}

std::optional<ObjectKey> route_named(const Invocation& call) {
  std::string_view name = call.words.empty() ? "" : std::string_view(call.words[0]);
  const schema::KindInfo* kind = schema::builtin_registry().by_user_word(take_until(&name, '/'));
  if (name.empty() || kind == nullptr || !requests::is_route(kind->builtin_resource()))
    return std::nullopt;
  return ObjectKey{kind, call.options.text("namespace"), std::string(name)};
}

Status print_requests(Session& session, const Invocation& call, const wire::ConnectT& connect,
                      const ReadPoint& at) {
  if (Status s = refuse_options(call, {"container", "previous", "selector"},
                                "doesn't apply to an access log");
      !s)
    return s;
  auto route = route_named(call);
  // With --at it may have been deleted.
  if (route && !at.revision) {
    auto found = session.get(*route);
    if (!found && found.error().code != Code::kForbidden) return found.error();
  }
  return print_access_log(session, route, connect, at.time_ns);
}

Status run(const Invocation& call) {
  bool selects = call.options.has("selector"), unmatched = call.options.flag("unmatched");
  if (unmatched && !call.words.empty())
    return Error(Code::kBadRequest, "--unmatched can't be combined with a name");
  if (selects && !call.words.empty())
    return Error(Code::kBadRequest, "-l can't be combined with a name");
  if (!selects && call.options.flag("prefix")) return Error(Code::kBadRequest, "--prefix needs -l");
  if (!selects && !unmatched && call.words.size() != 1)
    return Error(Code::kBadRequest, "name a Pod or its owner, as in `kubus logs deployment/web`");
  if (call.options.has("at") && call.options.flag("follow"))
    return Error(Code::kBadRequest, "--at can't be combined with --follow");
  auto session = open_session(call);
  if (!session) return session.error();
  bus::Host& host = (*session)->host();
  auto at = read_point(**session, call);
  if (!at) return at.error();
  auto connect = connect_of(call, at->time_ns);
  if (!connect) return connect.error();
  if (unmatched || route_named(call)) return print_requests(**session, call, *connect, *at);
  if (selects) return print_selected(**session, call, *std::move(connect), *at);
  auto pod = pod_of(**session, call.words[0], call.options.text("namespace"), at->revision);
  if (!pod) return pod.error();
  auto ticket = ticket_for_log(**session, *pod, *connect, at->revision ? at->time_ns : 0);
  if (!ticket && !at->revision && connect->previous && ticket.error().code == Code::kNotFound)
    return print_recorded_log(**session, *pod, *connect, ticket.error());
  if (!ticket) return ticket.error();

  auto dialer = open_dialer(**session);
  StandardStream out(host.loop(), 1);
  std::unique_ptr<stream::Stream> log;
  std::optional<stream::End> end;
  size_t owed = 0;
  auto give_back = [&] {
    if (log && out.queued() < stream::kRoomBytes) log->consumed(std::exchange(owed, 0));
  };
  out.on_empty(give_back);
  stream::Stream::Handlers h;
  h.data = [&](stream::Channel, std::string_view bytes) {
    out.write(bytes);
    owed += bytes.size();
    give_back();
  };
  h.ended = [&](const stream::End& e) { end = e; };
  log = dialer->connect(*ticket, std::move(h));
  (*session)->run_until([&] { return end && out.queued() == 0; });
  log.reset();
  return end ? end->status : Status();
}

}  // namespace

extern const Verb kVerb{
    .name = "logs",
    .group = VerbGroup::kContainers,
    .summary = "Print the logs of a container, or the access log of an Ingress",
    .usage = {"logs POD|KIND/NAME [options]", "logs -l SELECTOR [options]",
              "logs --unmatched [options]"},
    .examples = {{"kubus logs -f web"},
                 {"kubus logs -f -l app=web --prefix"},
                 {"kubus logs --tail 20 --timestamps deployment/web"},
                 {"kubus logs deployment/web --at -2h --tail 50"},
                 {"kubus logs web-6d4f9-x2k8p --at 0s", "the entire last log of a deleted Pod"},
                 {"kubus logs -f ingress/shop", "its requests on all nodes"},
                 {"kubus logs --previous -c sidecar web"}},
    .declare = declare,
    .run = run,
    .reads_history = true,
};

}  // namespace kubus::cli::verb_logs

#include <cstdio>
#include <list>

#include "cli/objects/resources.h"
#include "cli/streams/forwarded_ports.h"
#include "cli/streams/local_ports.h"
#include "cli/streams/pod_streams.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/net/bytestream/bridge.h"
#include "services/common/net/bytestream/tickets.h"

namespace kubus::cli::verb_port_forward {
namespace {

using Stream = std::unique_ptr<stream::Stream>;

void declare(Options* options) {
  options->text("namespace,n", "NAME", "Namespace", "default");
  options->text("address", "ADDRESS", "Local address to listen on", "127.0.0.1");
}

Result<boost::json::value> core_object(Session& session, const char* resource,
                                       const std::string& ns, const std::string& name) {
  auto object = session.get({&schema::builtin_kind("", resource), ns, name});
  if (!object) return object.error();
  return codec::to_value(object->kind(), object->bytes());
}

// `word` is what the user has named, and `pod` the Pod that it stands for.
Result<std::vector<PortPair>> pairs_of(Session& session, const std::string& word,
                                       const PodName& pod,
                                       const std::vector<PortArgument>& arguments) {
  Result<boost::json::value> service = boost::json::value();
  if (size_t slash = word.find('/'); slash != std::string::npos) {
    auto kind = kind_named(word.substr(0, slash), session.kinds());
    if (kind && *kind == &schema::builtin_kind("", "services"))
      service = core_object(session, "services", pod.ns, word.substr(slash + 1));
  }
  if (!service) return service.error();
  std::vector<PortPair> out;
  for (const PortArgument& argument : arguments) {
    auto pair = resolve_ports(argument, *service,
                              [&] { return core_object(session, "pods", pod.ns, pod.name); });
    if (!pair) return pair.error();
    out.push_back(*pair);
  }
  return out;
}

// Gives each local connection a stream of its own.
class Forwarding {
 public:
  Forwarding(Session& session, stream::StreamDialer& dialer, PodName pod)
      : session_(session), dialer_(dialer), pod_(std::move(pod)) {}

  Status listen(const std::string& address, const PortPair& ports) {
    auto port = LocalPort::open(
        session_.host().loop(), address, ports.local,
        [this, remote = ports.remote](Stream s) { on_connection(std::move(s), remote); });
    if (!port) return port.error();
    std::printf("forwarding %s:%d -> %s:%d\n", address.c_str(), (*port)->port(), pod_.name.c_str(),
                ports.remote);
    std::fflush(stdout);
    ports_.push_back(*std::move(port));
    return {};
  }

 private:
  void on_connection(Stream local, int remote) {
    wire::ConnectT connect;
    connect.port = remote;
    auto held = std::make_shared<Stream>(std::move(local));
    session_.client().call(connect_request(pod_, "portforward", std::move(connect)),
                           lifetime_.bind([this, held](Result<kit::Answer> answer) {
                             join(std::move(*held), std::move(answer));
                           }));
  }

  void join(Stream local, Result<kit::Answer> answer) {
    Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    auto ticket =
        status ? stream::ticket_of(answer->outcome()) : Result<stream::Ticket>(status.error());
    if (!ticket) return report(ticket.error());
    auto at = bridges_.emplace(bridges_.end());
    stream::Stream::Handlers none;
    auto remote = dialer_.connect(*ticket, std::move(none));
    *at = std::make_unique<stream::Bridge>(
        std::move(local), std::move(remote), [this, at](const stream::End& end) {
          if (!end.status) report(end.status.error());
          // The bridge is calling us, so it must outlive this function.
          auto ended = std::make_shared<std::unique_ptr<stream::Bridge>>(std::move(*at));
          bridges_.erase(at);
          session_.host().post([ended] {});
        });
  }

  static void report(const Error& error) {
    std::fprintf(stderr, "a connection failed: %s\n", error.message.c_str());
  }

  Session& session_;
  stream::StreamDialer& dialer_;
  PodName pod_;
  std::list<std::unique_ptr<LocalPort>> ports_;
  std::list<std::unique_ptr<stream::Bridge>> bridges_;
  Lifetime lifetime_;
};

Status run(const Invocation& call) {
  if (call.words.size() < 2)
    return Error(Code::kBadRequest, "name a Pod and ports, as in `kubus port-forward web 8080:80`");
  std::vector<PortArgument> arguments;
  for (size_t i = 1; i < call.words.size(); ++i) {
    auto argument = parse_port_argument(call.words[i]);
    if (!argument) return argument.error();
    arguments.push_back(*std::move(argument));
  }
  auto session = open_session(call);
  if (!session) return session.error();
  auto pod = pod_of(**session, call.words[0], call.options.text("namespace"));
  if (!pod) return pod.error();
  auto pairs = pairs_of(**session, call.words[0], *pod, arguments);
  if (!pairs) return pairs.error();
  // Otherwise only the first connection would show that the Pod or the permission is missing.
  wire::RequestT check = connect_request(*pod, "portforward", {});
  check.dry_run = true;
  if (auto allowed = (*session)->call(std::move(check)); !allowed) return allowed.error();
  auto dialer = open_dialer(**session);
  Forwarding forwarding(**session, *dialer, *pod);
  for (const PortPair& pair : *pairs) {
    if (Status s = forwarding.listen(call.options.text("address"), pair); !s) return s;
  }
  (*session)->run_until([] { return false; });
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "port-forward",
    .group = VerbGroup::kContainers,
    .summary = "Forward local ports to a Pod",
    .usage = {"port-forward POD|KIND/NAME [LOCAL:]REMOTE… [options]"},
    .details =
        "REMOTE is a port's number or name. A port of a Service leads to its targetPort in one of "
        "its Pods.",
    .examples = {{"kubus port-forward web 8080"},
                 {"kubus port-forward service/web 9000:http"},
                 {"kubus port-forward deployment/web 9000:80 :8443", ":8443 uses any local port"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_port_forward

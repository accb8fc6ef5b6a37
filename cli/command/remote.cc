#include "cli/command/remote.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/json.hpp>
#include <cstdio>
#include <optional>
#include <utility>

#include "cli/command/session.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/host/os/environment.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/pki.h"
#include "services/common/net/remote/first_dial.h"
#include "services/common/net/remote/gateway_bus.h"
#include "services/history/records/file/file.h"

namespace kubus::cli {
namespace {

bool works_anywhere(const Verb& verb) {
  if (verb.scope != VerbScope::kOfGroup) return verb.scope == VerbScope::kAnywhere;
  return verb.group == VerbGroup::kObjects || verb.group == VerbGroup::kNodes ||
         verb.group == VerbGroup::kContainers || verb.group == VerbGroup::kHistory;
}

bool declares_option(const Verb& verb, std::string_view name) {
  Options own;
  if (verb.declare) verb.declare(&own);
  return std::ranges::any_of(own.all(), [&](const Option& o) { return o.name == name; });
}

std::vector<std::string> environment_kubeconfigs() {
  std::string list = environment_value("KUBECONFIG");
  return remote::kubeconfig_files(list.empty() ? environment_value("HOME") + "/.kube/config"
                                               : list);
}

// `kubus up` suggests exporting this kubeconfig. Scripts that did so keep their actor and their
// access to the machine.
bool is_local_administrator(const remote::Context& context, const Layout& layout) {
  auto own = remote::read_context({layout.kubeconfig()}, "");
  return own && own->server == context.server && own->user.fields == context.user.fields;
}

// Returns the Kubus cluster in whose Pod this runs, with the Pod's service account; else null.
std::unique_ptr<Remote> cluster_of_pod() {
  const std::string folder = "/var/run/secrets/kubernetes.io/serviceaccount/";
  std::string host = environment_value("KUBERNETES_SERVICE_HOST");
  if (host.empty()) return nullptr;
  auto authority = read_file(folder + "ca.crt"), ns = read_file(folder + "namespace");
  if (!authority || !ns || !pki::common_name_of(*authority).starts_with("kubus-")) return nullptr;
  auto out = std::make_unique<Remote>();
  out->context.name = "this Pod";
  out->context.ns = *ns;
  out->context.server =
      fmt::format("https://{}:{}", host.find(':') == std::string::npos ? host : "[" + host + "]",
                  environment_value("KUBERNETES_SERVICE_PORT"));
  out->context.authority_pem = *authority;
  out->context.is_kubus = true;
  // Each connection reads the file again, because the kubelet renews the token.
  out->context.user = {boost::json::object{{"tokenFile", "token"}}, folder + "token"};
  return out;
}

// Returns null for this machine's cluster.
Result<std::unique_ptr<Remote>> cluster_of_environment() {
  std::unique_ptr<Remote> local;
  Layout layout = layout_of("");
  bool has_local = exists(layout.config()), named = !environment_value("KUBECONFIG").empty();
  if (!environment_value("KUBUS_STATE").empty() || (has_local && !named)) return local;
  std::vector<std::string> files = environment_kubeconfigs();
  if (files.empty()) return named ? std::move(local) : cluster_of_pod();
  auto context = remote::read_context(files, "");
  if (!context) {
    if (has_local || !named) return local;
    return context.error();
  }
  if (!context->is_kubus || is_local_administrator(*context, layout)) return local;
  return std::make_unique<Remote>(Remote{*std::move(context), false, {}});
}

// Returns "" unless --file names the export of one namespace.
std::string namespace_of_file(const Verb& verb, const OptionValues& options) {
  if (!verb.reads_history || !options.has("file")) return "";
  const auto file = archive::FileReader::open(options.text("file"));
  return file ? (*file)->header().ns : "";
}

Result<std::unique_ptr<Remote>> cluster_for(const Verb& verb, const OptionValues& options) {
  std::unique_ptr<Remote> local;
  if (!works_anywhere(verb) || (verb.reads_history && options.has("file"))) return local;
  bool has_file = options.has("kubeconfig") && !declares_option(verb, "kubeconfig");
  bool given = has_file || options.has("context");
  if (!options.text("state").empty()) {
    if (given)
      std::fputs("Warning: with --state, --kubeconfig and --context are ignored\n", stderr);
    return local;
  }
  if (!given) return cluster_of_environment();
  auto files = has_file ? std::vector{options.text("kubeconfig")} : environment_kubeconfigs();
  if (files.empty())
    return Error(Code::kBadRequest, "--context needs --kubeconfig, KUBECONFIG or ~/.kube/config");
  auto context = remote::read_context(files, options.text("context"));
  if (!context) return context.error();
  return std::make_unique<Remote>(Remote{*std::move(context), true, {}});
}

// Applies --server. For this machine's cluster that needs the administrator's kubeconfig.
Status choose_server(const Verb& verb, const OptionValues& options,
                     std::unique_ptr<Remote>* cluster) {
  if (!options.has("server") || declares_option(verb, "server")) return {};
  if (verb.reads_history && options.has("file")) return {};
  if (!options.text("server").starts_with("https://"))
    return Error(Code::kBadRequest, "--server takes a URL such as https://10.0.0.2:6443");
  if (!*cluster) {
    std::string own = layout_of(options.text("state")).kubeconfig();
    if (!exists(own))
      return Error(Code::kBadRequest, "--server needs credentials: add --kubeconfig or --context");
    auto context = remote::read_context({own}, "");
    if (!context) return context.error();
    *cluster = std::make_unique<Remote>(Remote{*std::move(context), true, {}});
  }
  (*cluster)->given = true;
  (*cluster)->context.server = options.text("server");
  (*cluster)->context.other_servers.clear();
  return {};
}

// Adds what somebody with a kubeconfig needs to know to the error that there is no local cluster.
void explain_missing_cluster(const Verb& verb, const OptionValues& options, Error* error) {
  Layout layout = layout_of("");
  if (options.has("state") || !environment_value("KUBUS_STATE").empty()) return;
  auto config = read_config(layout);
  if (config || config.error().message != error->message) return;
  auto context = remote::read_context(environment_kubeconfigs(), "");
  if (context && context->is_kubus) {
    error->message = fmt::format(
        "there is no cluster in {}. This command ignores kubeconfigs: run it on a machine of "
        "the cluster",
        layout.dir);
  } else if (context && works_anywhere(verb)) {
    error->message += fmt::format(
        ". The current context \"{}\" isn't marked as a Kubus cluster; "
        "if it is one, name it with --context",
        printable(context->name));
  } else if (works_anywhere(verb)) {
    error->message += ", and `kubus login URL` logs in to one on another machine";
  }
}

bool is_of_login(const remote::Context& context) {
  const boost::json::array& args = array_in(value_in(context.user.fields, "exec"), "args");
  return !args.empty() && args.front() == boost::json::value("login-token");
}

// The message of a refusal is a Status as JSON.
Error connection_error(const remote::Context& context, const Error& error) {
  boost::system::error_code ignored;
  std::string why = string_in(boost::json::parse(error.message, ignored), "message");
  if (why.empty()) why = error.message;
  if (error.code == Code::kNotFound || error.code == Code::kForbidden)
    why = "it isn't a Kubus cluster, or runs a release that doesn't serve `kubus`; use kubectl";
  if (error.code == Code::kUnauthorized)
    why = fmt::format("the credentials are invalid, expired or revoked ({})", why);
  if (error.code != Code::kUnauthorized && !context.other_servers.empty())
    why += fmt::format("; also tried {}", fmt::join(context.other_servers, ", "));
  if (why.find("certificate verify failed") != std::string::npos) {
    why += is_of_login(context)
               ? "; if the cluster has replaced its CA, run `kubus login` with the new --ca-hash"
               : "; if the cluster has replaced its CA, the kubeconfig needs the new pki/ca.crt";
  }
  return {error.code, printable(fmt::format("can't connect to {} (context \"{}\"): {}",
                                            context.server, context.name, why))};
}

Result<std::vector<http::WebSocketTarget>> targets_of(remote::Context context, int64_t now) {
  // The plugin runs once, for the context's own server.
  auto own = remote::authenticated_target_of(context, now);
  if (!own) return own.error();
  own->headers.emplace_back("User-Agent", fmt::format("kubus/{}", version()));
  std::vector<http::WebSocketTarget> out{*own};
  for (const std::string& server : context.other_servers) {
    context.server = server;
    auto other = remote::target_of(context);
    if (!other) return other.error();
    other->headers = own->headers;
    other->certificate_pem = own->certificate_pem;
    other->key_pem = own->key_pem;
    out.push_back(*std::move(other));
  }
  return out;
}

class ClusterDial {
 public:
  ClusterDial(boost::asio::io_context& loop, bus::Clock& clock, remote::Context context,
              ClusterDialed done)
      : loop_(loop), clock_(clock), context_(std::move(context)), done_(std::move(done)) {}

  void start_soon() {
    start_ = clock_.after({}, [this] { start(); });
  }

 private:
  using Dialed = Result<std::shared_ptr<http::WebSocket>>;

  void start() {
    int64_t now = clock_.wall_seconds();
    bool reuses = context_.plugin && context_.plugin->has_credentials(now);
    auto targets = targets_of(context_, now);
    if (!targets) return finish(targets.error());
    std::vector<remote::Dial> dials;
    for (const http::WebSocketTarget& target : *targets) {
      dials.emplace_back([this, target](const http::WebSocketDialed& done) {
        return http::dial_websocket(loop_, target, [this, target, done](Dialed socket) {
          last_ = target;
          done(std::move(socket));
        });
      });
    }
    race_ = remote::dial_first(clock_, std::move(dials), [this, reuses](Dialed socket) {
      if (socket) return finish(std::move(socket));
      if (socket.error().code == Code::kUnauthorized && context_.plugin) {
        context_.plugin->drop();
        if (reuses) return start_soon();
      }
      finish(connection_error(context_, socket.error()));
    });
  }

  // `done_` may destroy this.
  void finish(Dialed socket) {
    http::WebSocketTarget target = std::move(last_);
    std::exchange(done_, nullptr)(std::move(socket), target);
  }

  boost::asio::io_context& loop_;
  bus::Clock& clock_;
  remote::Context context_;
  ClusterDialed done_;
  http::WebSocketTarget last_;
  std::unique_ptr<bus::Timer> start_;
  std::shared_ptr<void> race_;
};

// The bus dials again only after it has lost a connection. A gateway also ends one when its
// credentials expire, which deserves no warning if a plugin renews them.
remote::Dial gateway_dialer(boost::asio::io_context* loop, bus::Clock* clock,
                            const Remote* cluster) {
  enum class Link : uint8_t { kNew, kUp, kRenewing, kLost };
  auto link = std::make_shared<Link>(Link::kNew);
  auto expires = std::make_shared<std::optional<int64_t>>();  // of the connection's credentials
  return [=](const http::WebSocketDialed& done) {
    if (*link == Link::kUp && *expires && clock->wall_seconds() >= **expires) {
      *link = Link::kRenewing;
    } else if (*link == Link::kUp || *link == Link::kRenewing) {
      *link = Link::kLost;
      std::fputs("Warning: the connection to the cluster was lost; connecting again\n", stderr);
    }
    return dial_cluster(*loop, *clock, cluster->context, [=](auto socket, const auto&) {
      if (socket && std::exchange(*link, Link::kUp) == Link::kLost)
        std::fputs("connected again\n", stderr);
      if (cluster->context.plugin) *expires = cluster->context.plugin->expires();
      done(std::move(socket));
    });
  };
}

}  // namespace

void add_cluster_options(const Verb& verb, Options* options) {
  if (!works_anywhere(verb)) return;
  if (!declares_option(verb, "kubeconfig"))
    options->text("kubeconfig", "FILE", "Use the cluster and the user of this kubeconfig");
  options->text("context", "NAME", "Use this context of the kubeconfig");
  if (!declares_option(verb, "server"))
    options->text("server", "URL", "Use this address of the API instead of the kubeconfig's");
}

std::vector<std::string> kubeconfigs_of(const OptionValues& options) {
  if (options.has("kubeconfig")) return {options.text("kubeconfig")};
  return environment_kubeconfigs();
}

Status check_cluster_options(const Verb& verb, const std::vector<std::string>& arguments) {
  // Logins are made away from the cluster, so the advice below would be wrong.
  if (works_anywhere(verb) || verb.name == "login" || verb.name == "logout") return {};
  for (const std::string& argument : arguments) {
    if (argument == "--") break;
    std::string name = argument.substr(0, argument.find('='));
    bool chooses = name == "--kubeconfig" || name == "--context" || name == "--server";
    if (!chooses || declares_option(verb, name.substr(2))) continue;
    return Error(Code::kBadRequest,
                 fmt::format("`kubus {}` works on the machine where it runs and takes no {}; run "
                             "it on a machine of the cluster",
                             verb.name, name));
  }
  return {};
}

Status run_on_cluster(const Verb& verb, std::vector<std::string> arguments,
                      const OptionValues& options, int* exit_code) {
  auto chosen = cluster_for(verb, options);
  if (!chosen) return chosen.error();
  if (Status s = choose_server(verb, options, &*chosen); !s) return s;
  Remote* cluster = chosen->get();
  Invocation call{options, options.words(), schema::builtin_registry()};
  call.remote = cluster;
  ClusterKinds kinds;
  call.cluster_kinds = &kinds;
  // Some verbs show all namespaces unless -n is given, and "default" is what no namespace means.
  const std::string ns = cluster ? cluster->context.ns : namespace_of_file(verb, options);
  bool has_namespace = !ns.empty() && (ns != "default" || !cluster);
  if (has_namespace && !cluster && declares_option(verb, "namespace") &&
      options.given("namespace") && options.text("namespace") != ns)
    return Error(Code::kForbidden, options.text("file") + " has only the namespace " + ns);
  if (has_namespace && declares_option(verb, "namespace") && !options.given("namespace")) {
    arguments.insert(arguments.begin(), fmt::format("--namespace={}", ns));
    auto with_namespace = options_of(verb).parse(arguments);
    if (!with_namespace) return with_namespace.error();
    call.options = *std::move(with_namespace);
    call.adds_namespace = true;
  }
  Status status = verb.run(call);
  *exit_code = call.exit_code;
  if (cluster && !cluster->failure) return cluster->failure;
  if (!status && status.error().code == Code::kNotFound)
    explain_missing_cluster(verb, options, &status.error());
  return status;
}

std::shared_ptr<void> dial_cluster(boost::asio::io_context& loop, bus::Clock& clock,
                                   const remote::Context& context, ClusterDialed done) {
  auto dial = std::make_shared<ClusterDial>(loop, clock, context, std::move(done));
  dial->start_soon();
  return dial;
}

Result<std::unique_ptr<Session>> open_remote_session(Remote* cluster) {
  constexpr std::chrono::seconds kRequestTimeout{30};  // for large pages on slow lines
  remote::GatewayBus* gateway = nullptr;
  auto opened = std::make_shared<Session*>();
  auto failed = [cluster, opened](Error error) {
    cluster->failure = std::move(error);
    if (*opened != nullptr) (*opened)->interrupt();
  };
  bus::HostOptions options{.component = "kubus", .log_level = bus::Level::kError, .workers = 1};
  options.create_bus = [&](boost::asio::io_context& loop, bus::Clock& clock) {
    auto created = std::make_unique<remote::GatewayBus>(
        clock, remote::GatewayBusOptions{gateway_dialer(&loop, &clock, cluster), failed});
    gateway = created.get();
    return created;
  };
  auto host = std::make_unique<bus::Host>(std::move(options));
  while (!gateway->connected()) {
    if (!cluster->failure) return cluster->failure.error();
    if (host->loop().run_one() == 0) return Error(Code::kTimeout, "interrupted");
  }
  auto session = Session::on_host(
      std::move(host), {ClusterName(gateway->cluster()), Actor(gateway->user()), kRequestTimeout});
  *opened = session.get();
  return session;
}

}  // namespace kubus::cli

#include "agents/machine/interface/local_cluster.h"

#include <fmt/format.h>

#include "agents/machine/bus_users/credentials.h"
#include "agents/machine/commands/cluster/other_machines.h"
#include "agents/machine/containerd/containerd.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/members/changes.h"
#include "agents/machine/members/roster.h"
#include "agents/machine/setup/components.h"
#include "agents/machine/state/revoked.h"
#include "agents/machine/supervisor/supervisor.h"
#include "bus/kit/requests.h"
#include "schemas/images/v1/images_generated.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/images/pushed.h"

namespace kubus::machine::commands {
namespace {

namespace json = boost::json;

// Returns the servers for programs on other machines, and starts this machine's if necessary. None
// if no other machine can reach the cluster.
Result<std::vector<std::string>> open_to_programs(Session& session, ClusterConfig* config) {
  bool was_closed = config->nodes_port == 0;
  if (Status s = accept_others(session, config); !s) {
    if (s.error().code != Code::kBadRequest) return s.error();
    fmt::print(stderr,
               "Warning: these credentials work on this machine only: {}, then create the user "
               "again\n",
               s.error().message);
    return std::vector<std::string>();
  }
  if (was_closed) {
    if (Status s = write_file(programs_only_file(session.layout()), ""); !s) return s.error();
    fmt::print(stderr, "the bus now accepts other machines at {}:{}, with TLS\n", config->address,
               config->nodes_port);
  }
  auto plane = read_machine_list(session.layout());
  if (!plane) return plane.error();
  return tls_servers(*config, *plane);
}

void add_other_members(Session& session, const OnRelease& report) {
  Roster roster(session.host().ports(), session.client().subjects());
  session.run_until([&] { return roster.complete(); });
  for (const ListedMember& member : roster.listed()) {
    const MachineStatus* status = roster.machine(member.name);
    report(member.name, /*is_node=*/false, status != nullptr ? status->release : "unknown");
  }
}

constexpr auto kLoginTimeout = std::chrono::seconds(10);

// Waits until the store answers the user. A login is not enough: the server for other machines
// accepts clients up to a second before it has its link to the main one.
bool await_login(const bus::Credentials& c) {
  bus::Host host(
      {.component = "kubus", .credentials = c, .log_level = bus::Level::kError, .workers = 1});
  kit::Client client(host.ports(), {ClusterName(c.cluster), Actor(c.actor), kLoginTimeout});
  // No such kind exists, so the store answers without recording a refusal, whatever the rights.
  wire::RequestT request;
  request.operations.push_back(std::make_unique<wire::OperationT>());
  request.operations.back()->resource = "ping";
  bool answered = false;
  client.call(std::move(request), [&](const Result<kit::Answer>& answer) {
    answered = answer || answer.error().code != Code::kTimeout;
    host.stop();
  });
  host.run();
  return answered;
}

}  // namespace

bool await_logins(const Layout& layout, const ClusterConfig& config,
                  const json::object& credentials) {
  bus::Credentials c{.cluster = std::string(credentials.at("cluster").as_string()),
                     .actor = std::string(credentials.at("actor").as_string()),
                     .servers = {std::string(credentials.at("servers").at(0).as_string())},
                     .user = std::string(credentials.at("user").as_string()),
                     .password = std::string(credentials.at("password").as_string())};
  bus::Credentials secure = c;
  secure.servers = tls_servers(config, {});
  secure.ca_file = layout.pki("ca.crt");
  return (!credentials.contains("tlsServers") || await_login(secure)) && await_login(c);
}

std::vector<std::string> nodes_with(const Object& image) {
  std::vector<std::string> out;
  const auto* spec = image.as<images::v1::Image>()->spec();
  if (!spec || !spec->nodes()) return out;
  for (const auto* entry : *spec->nodes()) out.push_back(string_of(entry->key()));
  std::sort(out.begin(), out.end());
  return out;
}

Result<ApiEndpoint> local_endpoint(const Layout& layout, const std::string& cluster) {
  auto config = read_config(layout);
  if (!config) return config.error();
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  auto authority = read_file(layout.pki("ca.crt"));
  if (!authority) return authority.error();
  auto url = [&](const std::string& address) {
    return fmt::format("https://{}:{}", address, config->api_port);
  };
  ApiEndpoint out{cluster, api_url_of(*config, layout), *authority, {}};
  if (*plane && !(*plane)->api_address.empty()) return out;
  auto list = read_machine_list(layout);
  if (!list) return list.error();
  for (const auto& machine : list->machines) {
    if (url(machine.address) != out.server) out.other_servers.push_back(url(machine.address));
  }
  return out;
}

Result<boost::json::object> program_credentials(Session& session, const ProgramUser& user,
                                                ClusterConfig* config) {
  auto ca = read_file(session.layout().pki("ca.crt"));
  json::object credentials =
      credentials_of(*config, user.name, user.password, user.may, ca ? *ca : "");
  if (user.local && credentials.contains("stream") && is_replicated(session.layout())) {
    return Error(Code::kBadRequest,
                 "--local: a control plane on several machines serves the stream only with TLS");
  }
  if (!user.local) {
    auto servers = open_to_programs(session, config);
    if (!servers) return servers.error();
    if (!servers->empty())
      credentials["tlsServers"] = json::array(servers->begin(), servers->end());
  }
  return credentials;
}

bool has_saved_revocations(const Layout& layout, const std::vector<Object>& stored) {
  auto saved = read_revocations(layout);
  return saved && std::ranges::all_of(stored, [&](const Object& one) {
           return saved->by_name().contains(std::string(one.name()));
         });
}

Result<std::vector<agents::NamedImage>> import_on_node(const Layout& layout,
                                                       const std::string& file) {
  std::string socket = agents::containerd_socket(layout.containerd()), reserved;
  auto imported = agents::import_image(socket, file);
  if (!imported) return imported;
  // Only containerd reads the names in an archive.
  for (const agents::NamedImage& image : *imported) {
    if (!pushed::has_host(image.name)) continue;
    reserved = image.name;
    if (Status s = agents::remove_image(socket, reserved); !s) return s.error();
  }
  if (reserved.empty()) return imported;
  return Error(Code::kBadRequest,
               "the host of " + reserved +
                   " is reserved for pushed images; push it, or give it another name");
}

bool has_members(const Layout& layout) {
  return is_replicated(layout);
}

Status check_can_leave(const Layout& layout, const std::string& name) {
  return is_replicated(layout) ? check_removable(layout, name) : Status();
}

Result<bool> leave_control_plane(Session& session, const std::string& name) {
  return is_replicated(session.layout()) ? remove_member(session, name) : Result<bool>(false);
}

Status machine_releases(const Layout& layout, const OnRelease& report) {
  auto config = read_config(layout);
  if (!config) return config.error().code == Code::kNotFound ? Status() : Status(config.error());
  if (lock_owner(layout.lock()) == 0)
    return Error(Code::kUnavailable, "the cluster in " + layout.dir + " is not running");
  auto status = read_file(layout.status());
  if (!status) return status.error();
  boost::system::error_code malformed;
  boost::json::value fields = boost::json::parse(*status, malformed);
  if (malformed) return Error(Code::kInternal, layout.status() + " is malformed");
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  std::string name = *plane ? (*plane)->member : config->node;
  report(name.empty() ? "this one" : name, config->joined(), text_in(fields, "release"));
  if (config->joined() || config->nodes_port == 0) return {};
  auto session = open_running(layout);
  if (!session) return session.error();
  if (*plane) add_other_members(**session, report);
  return node_releases(**session, report);
}

// Only nodes report their programs. The credential of a member has the release that it joined with.
Status node_releases(Session& session, const OnRelease& report) {
  auto page = session.list_all(*credential_key("").kind, "", "", "");
  if (!page) return page.error();
  for (const Object& o : page->items) {
    auto release = o.annotation(token::kReleaseAnnotation);
    if (release && o.annotation(token::kProgramsAnnotation))
      report(std::string(o.name()), /*is_node=*/true, *release);
  }
  return {};
}

}  // namespace kubus::machine::commands

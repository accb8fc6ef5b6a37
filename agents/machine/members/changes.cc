#include "agents/machine/members/changes.h"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <cstdio>
#include <filesystem>

#include "agents/machine/members/api_address.h"
#include "agents/machine/members/roster.h"
#include "agents/machine/state/passwords.h"
#include "agents/machine/upgrade/programs.h"
#include "agents/machine/upgrade/restart.h"
#include "bus/kit/requests.h"
#include "bus/member_subjects.h"
#include "schemas/lib/token/join.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

Status check_new_address(const ClusterConfig& config, const std::string& api_address) {
  if (api_address != config.ingress_address) return check_api_address(api_address);
  return Error(Code::kBadRequest, api_address + " is the --ingress-address; choose an unused one");
}

constexpr auto kPatience = std::chrono::seconds(30);
constexpr auto kRepeatEvery = std::chrono::milliseconds(100);
// Routes to machines that run are open by then, and an election is over.
constexpr auto kNoMajorityAfter = std::chrono::seconds(3);

// Tokens name the bus servers of the time of their creation, which may all be gone by now.
Status update_servers_of_tokens(Session& session, const std::string& removed) {
  auto list = read_machine_list(session.layout());
  if (!list) return list.error();
  std::erase_if(list->machines, [&](const PlaneMachine& one) { return one.name == removed; });
  const std::vector<std::string> servers = list->nodes_urls();
  auto page = session.list_all(schema::builtin_kind("", "secrets"), "kube-system", "",
                               "type=bootstrap.kubernetes.io/token");
  if (!page) return page.error();
  for (const Object& secret : page->items) {
    auto token = token::read_join_token(secret);
    boost::system::error_code ignored;
    boost::json::value facts =
        token ? boost::json::parse(token->cluster, ignored) : boost::json::value();
    if (!facts.is_object() || servers.empty()) continue;
    facts.get_object()["bus"] = boost::json::array(servers.begin(), servers.end());
    token->cluster = boost::json::serialize(facts);
    auto answer = session.call(kit::merge_patch_request(
        secret.key(), boost::json::serialize(token::secret_of(*token)), {}));
    if (!answer && answer.error().code != Code::kNotFound) return answer.error();
  }
  return {};
}

Status restart(Session& session) {
  return restart_components(session, own_installation(), runs_as_service(session.layout()));
}

Result<std::string> own_name(const Layout& layout) {
  auto plane = read_control_plane(layout);
  if (!plane) return plane.error();
  if (*plane) return (*plane)->member;
  return Error(Code::kBadRequest, "this control plane isn't replicated");
}

Status check_replicable(const ClusterConfig& config, const Layout& layout) {
  auto refuse = [](const std::string& why) {
    return Error(Code::kBadRequest, "a control plane on several machines " + why);
  };
  if (config.hollow > 0) return refuse("can't have simulated nodes");
  if (!exists(layout.pki("ca.key"))) return refuse("needs " + layout.pki("ca.key"));
  return {};
}

bool majority_responds(const Roster& roster) {
  size_t voters = 0, responding = 0;
  for (const ListedMember& member : roster.listed()) {
    voters += member.votes ? 1 : 0;
    responding += member.votes && roster.member(member.id) ? 1 : 0;
  }
  return 2 * responding > voters;
}

}  // namespace

Status prepare_first_member(const Layout& layout, const ClusterConfig& config,
                            const std::string& api_address) {
  if (Status s = check_replicable(config, layout); !s) return s;
  ControlPlane plane{.member = config.node.empty() ? host_name() : config.node,
                     .route_port = choose_route_port(config.address),
                     .first_node = config.node,
                     .api_address = api_address,
                     .ingress = config.ingress,
                     .peer_password = random_password()};
  if (Status s = make_directories(PlaneFiles(layout).dir); !s) return s;
  if (Status s = write_file(PlaneFiles(layout).found(), ""); !s) return s;
  return write_control_plane(layout, plane);
}

Status replicate(Session& session, const ClusterConfig& config, const std::string& api_address) {
  const Layout& layout = session.layout();
  if (Status s = check_replicable(config, layout); !s) return s;
  auto present = read_control_plane(layout);
  if (!present) return present.error();
  if (*present) {
    if (!api_address.empty() && api_address != (*present)->api_address) {
      return Error(
          Code::kBadRequest,
          "only the first control-plane token can set --api-address; `kubus member api-address " +
              api_address + "` changes it");
    }
    // The first token's restart has failed.
    return exists(PlaneFiles(layout).machines()) ? Status() : restart(session);
  }
  if (Status s = api_address.empty() ? Status() : check_new_address(config, api_address); !s)
    return Error(Code::kBadRequest, "--api-address: " + s.error().message);
  if (Status s = write_config(layout, config); !s) return s;
  if (Status s = prepare_first_member(layout, config, api_address); !s) return s;
  return restart(session);
}

Status change_api_address(Session& session, const std::string& address) {
  auto plane = read_control_plane(session.layout());
  if (!plane || !*plane) return plane ? Status(own_name(session.layout()).error()) : plane.error();
  if (address != (*plane)->api_address && !address.empty()) {
    auto config = read_config(session.layout());
    if (!config) return config.error();
    if (Status s = check_new_address(*config, address); !s) return s;
  }
  (*plane)->api_address = address;
  if (Status s = write_control_plane(session.layout(), **plane); !s) return s;
  return restart(session);
}

Result<bool> await_own_member(Session& session, const Deadline& deadline) {
  auto name = own_name(session.layout());
  if (!name) return name.error();
  Roster roster(session.host().ports(), session.client().subjects());
  Deadline election(session, kNoMajorityAfter);
  for (;;) {
    if (Status s = check_not_removed(session.layout()); !s) return s.error();
    const MemberStatus *own = roster.member(*name), *leader = roster.leader();
    const ListedMember* listed = leader ? leader->find(*name) : nullptr;
    if (own && listed && listed->id == own->id && listed->votes && leader->members_settled &&
        own->leader == leader->name && !own->copying)
      return true;
    if (own && own->generation != 0 && election.passed() && !majority_responds(roster))
      return false;
    if (!pause(session, kRepeatEvery, deadline)) {
      return Error(Code::kTimeout,
                   "this machine's store has no vote yet; see store.log and "
                   "nats-server.log in " +
                       session.layout().logs());
    }
  }
}

Status check_removable(const Layout& layout, const std::string& name) {
  auto own = own_name(layout);
  if (!own) return own.error();
  if (name != *own) return {};
  return Error(Code::kBadRequest,
               name + " is this machine; remove it on another one of the control plane");
}

Result<bool> remove_member(Session& session, const std::string& name) {
  if (Status s = check_removable(session.layout(), name); !s) return s.error();
  const bus::Subjects& subjects = session.client().subjects();
  Roster roster(session.host().ports(), subjects);
  Deadline deadline(session, kPatience);
  bool was_listed = false;
  for (;;) {
    const MemberStatus* leader = roster.leader();
    if (leader && leader->find(name)) {
      was_listed = true;
      session.host().ports().bus.publish(bus::member_command(subjects), encode_removal(name));
    } else if (leader && leader->members_settled) {
      break;
    }
    if (pause(session, kRepeatEvery, deadline)) continue;
    return Error(Code::kUnavailable, name +
                                         " wasn't removed: a majority of the other members "
                                         "must respond; see `kubus member list`");
  }
  // Its agents would register their node again.
  while (was_listed && !roster.is_silent(name)) {
    if (!pause(session, kRepeatEvery, deadline)) break;
  }
  if (Status s = was_listed ? update_servers_of_tokens(session, name) : Status(); !s)
    std::fprintf(stderr, "Warning: tokens may still lead to %s: %s\n", name.c_str(),
                 s.error().message.c_str());
  return was_listed;
}

Status recover_alone(Session& session) {
  const Layout& layout = session.layout();
  auto name = own_name(layout);
  if (!name) return name.error();
  if (Status s = check_not_removed(layout); !s) return s;
  Roster roster(session.host().ports(), session.client().subjects());
  Deadline election(session, kNoMajorityAfter);
  if (!session.run_until([&] { return roster.leader() || election.passed(); }))
    return Error(Code::kTimeout, "interrupted");
  if (const MemberStatus* leader = roster.leader()) {
    return Error(Code::kConflict, "the store works and " + leader->name +
                                      " leads it; `kubus node remove` removes lost machines");
  }
  const MemberStatus* own = roster.member(*name);
  if (own == nullptr || own->generation == 0) {
    return Error(
        Code::kUnavailable,
        "this machine's store doesn't respond, or has no data; see store.log in " + layout.logs());
  }
  for (const ListedMember& member : roster.listed()) {
    const MemberStatus* other = roster.member(member.id);
    if (other && other->revision > own->revision)
      return Error(Code::kConflict, member.name + " has newer changes; run the command there");
  }
  if (Status s = write_file(PlaneFiles(layout).found(), ""); !s) return s;
  Status restarted = restart(session);
  // A later start must not recover, unless this one has stopped in the middle of it.
  std::error_code ignored;
  if (exists(PlaneFiles(layout).member_id()))
    std::filesystem::remove(PlaneFiles(layout).found(), ignored);
  return restarted;
}

}  // namespace kubus::machine

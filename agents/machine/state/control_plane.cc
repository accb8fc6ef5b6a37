#include "agents/machine/state/control_plane.h"

#include <algorithm>
#include <boost/json.hpp>

#include "agents/machine/state/usual_ports.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

std::string text_at(const json::value& object, const char* field) {
  return std::string(object.at(field).as_string());
}

// `convert` throws if the content has another form.
template <class T>
Result<T> read_json(const std::string& path, T (*convert)(const json::value&)) {
  auto text = read_file(path);
  if (!text) return text.error();
  try {
    return convert(json::parse(*text));
  } catch (const std::exception&) {
    return Error(Code::kBadRequest, path + " is malformed");
  }
}

Status write_json(const Layout& layout, const std::string& path, const json::object& content,
                  Disk& disk = real_disk()) {
  if (Status s = make_directories(PlaneFiles(layout).dir); !s) return s;
  return disk.write(path, json::serialize(content) + "\n", kSecretMode);
}

std::optional<ControlPlane> to_control_plane(const json::value& v) {
  return ControlPlane{.member = text_at(v, "member"),
                      .route_port = v.at("routePort").to_number<uint16_t>(),
                      .first_node = text_at(v, "firstNode"),
                      .api_address = text_at(v, "apiAddress"),
                      .ingress = v.at("ingress").as_bool(),
                      .peer_password = text_at(v, "peerPassword")};
}

MachineList to_machine_list(const json::value& v) {
  MachineList out{v.at("epoch").to_number<uint64_t>(), {}};
  for (const json::value& m : v.at("machines").as_array()) {
    out.machines.push_back({text_at(m, "name"), text_at(m, "address"),
                            m.at("nodesPort").to_number<uint16_t>(),
                            m.at("routePort").to_number<uint16_t>()});
  }
  return out;
}

}  // namespace

const PlaneMachine* MachineList::find(const std::string& name) const {
  auto found = std::ranges::find(machines, name, &PlaneMachine::name);
  return found == machines.end() ? nullptr : &*found;
}

std::vector<std::string> MachineList::nodes_urls() const {
  std::vector<std::string> out;
  for (const PlaneMachine& machine : machines) out.push_back(machine.nodes_url());
  return out;
}

bool is_replicated(const Layout& layout) {
  return exists(PlaneFiles(layout).settings());
}

Result<std::optional<ControlPlane>> read_control_plane(const Layout& layout) {
  if (!is_replicated(layout)) return std::optional<ControlPlane>();
  return read_json(PlaneFiles(layout).settings(), to_control_plane);
}

Status write_control_plane(const Layout& layout, const ControlPlane& plane) {
  return write_json(layout, PlaneFiles(layout).settings(),
                    {{"member", plane.member},
                     {"routePort", plane.route_port},
                     {"firstNode", plane.first_node},
                     {"apiAddress", plane.api_address},
                     {"ingress", plane.ingress},
                     {"peerPassword", plane.peer_password}});
}

Result<MachineList> read_machine_list(const Layout& layout) {
  std::string path = PlaneFiles(layout).machines();
  return exists(path) ? read_json(path, to_machine_list) : MachineList();
}

Status write_machine_list(const Layout& layout, const MachineList& list, Disk& disk) {
  json::array machines;
  for (const PlaneMachine& m : list.machines) {
    machines.push_back({{"name", m.name},
                        {"address", m.address},
                        {"nodesPort", m.nodes_port},
                        {"routePort", m.route_port}});
  }
  return write_json(layout, PlaneFiles(layout).machines(),
                    {{"epoch", list.epoch}, {"machines", std::move(machines)}}, disk);
}

PlaneMachine own_machine(const ClusterConfig& config, const ControlPlane& plane) {
  return {plane.member, config.address, config.nodes_port, plane.route_port};
}

uint16_t choose_route_port(const std::string& address) {
  return free_port(address, kUsualRoutePort);
}

Status check_not_removed(const Layout& layout) {
  auto reason = read_file(PlaneFiles(layout).removed());
  if (!reason) return {};
  return Error(Code::kForbidden,
               "this machine is no longer part of the control plane: " + *reason +
                   ". To join again, remove its node with `kubus node remove NAME --lost` and run "
                   "`kubus token create --control-plane` on a member");
}

}  // namespace kubus::machine

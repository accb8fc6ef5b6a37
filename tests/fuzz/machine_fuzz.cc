// What the programs of a machine read, after a line that names it: "toml" for containerd's drop-in
// files, "config" for config.json and other state, "kubeconfig", "edit" for an edited Pod, "word"
// for arguments and annotations, "members" for edits of the members' messages. Output must
// decode to the same value.
#include <boost/json/serialize.hpp>

#include "agents/machine/containerd/drop_ins.h"
#include "agents/machine/join/api.h"
#include "agents/machine/members/messages.h"
#include "agents/machine/setup/system_checks.h"
#include "agents/machine/state/authentication.h"
#include "agents/machine/state/backup_keys.h"
#include "agents/machine/state/config.h"
#include "agents/machine/state/known_nodes.h"
#include "agents/machine/upgrade/order.h"
#include "bus/grants.h"
#include "bus/nats/keys.h"
#include "bus/node_heartbeat.h"
#include "cli/login/login_entry.h"
#include "cli/objects/changes.h"
#include "cli/objects/conditions.h"
#include "cli/objects/editing.h"
#include "cli/objects/sorting.h"
#include "cli/streams/forwarded_ports.h"
#include "cli/users/certificates.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/codec/yaml.h"
#include "services/common/kinds/nodes/node_settings.h"
#include "services/common/net/remote/kubeconfig.h"
#include "services/history/inquiry/points.h"
#include "tests/fuzz/folder.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;

void check_toml(const std::string& text) {
  auto merged = agents::merge_drop_ins("version = 2\n[grpc]\naddress = \"a\"\n", {{"f", text}});
  if (!merged) return;
  auto again = agents::merge_drop_ins(*merged, {{"f", text}});
  KUBUS_CHECK(again && *again == *merged && merged->find("version = 2\n") != merged->npos);
}

void check_config(std::string_view text) {
  fuzz::Folder folder;
  for (const char* name : {"config.json", "bus/tickets.json", machine::kBackupKeysFile})
    folder.write(name, text);
  (void)machine::read_ticket_rules({folder.path});
  machine::read_backup_secrets(folder.path);
  if (machine::ClusterConfig own; machine::adopt_shared_settings(std::string(text), &own))
    KUBUS_CHECK(!machine::adopt_shared_settings(std::string(text), &own));
  auto config = machine::read_config({folder.path});
  if (!config) return;
  for (const auto& [name, content] : machine::config_files(*config)) folder.write(name, content);
  auto again = machine::read_config({folder.path});
  KUBUS_CHECK(again && *again == *config);
}

// The fuzzer must not open the files that an input names.
bool names_files(std::string_view kubeconfig) {
  auto documents = codec::parse_yaml(kubeconfig);
  if (!documents || documents->empty()) return false;
  std::string json = boost::json::serialize(documents->front().value);
  for (const char* key :
       {"tokenFile\"", "certificate-authority\"", "client-certificate\"", "client-key\""}) {
    if (json.find(key) != json.npos) return true;
  }
  return false;
}

void check_kubeconfig(std::string_view text) {
  if (names_files(text)) return;
  fuzz::Folder folder;
  std::string file = folder.write("config", text);
  auto context = remote::read_context({file}, "");
  if (auto entry = cli::find_login_entry({file}, "login", "https://a"))
    (void)cli::write_login_entry(*entry, "kubus", "");
  if (!context) return;
  auto target = remote::target_of(*context);
  if (!target) return;
  KUBUS_CHECK(!target->host.empty() && printable(target->path) == target->path);
  for (const auto& [name, value] : target->headers) KUBUS_CHECK(printable(value) == value);
}

void check_edit(std::string_view text) {
  static const boost::json::value kPod = *codec::parse_json(
      R"({"apiVersion":"v1","kind":"Pod","metadata":{"name":"p"},"spec":{"containers":[{"name":"c"}]}})",
      nullptr);
  const schema::KindInfo& kind = fuzz::kind_of("Pod");
  if (auto edited = cli::parse_edited(kind, kPod, text))
    (void)cli::patch_of_edit(kind, kPod, *edited, kPod);
}

void check_word(const std::string& text) {
  if (auto order = machine::parse_upgrade_order(text)) KUBUS_CHECK(order->str() == text);
  if (auto networks = ip::parse_networks(text))
    KUBUS_CHECK(ip::parse_networks(ip::cidrs_of(*networks)) == networks);
  if (auto address = machine::parse_cluster_address(text)) {
    auto again = machine::parse_cluster_address(address->str());
    KUBUS_CHECK(again && again->str() == address->str());
  }
  if (auto labels = nodes::parse_labels(text))
    KUBUS_CHECK(*nodes::parse_labels(nodes::labels_text(*labels)) == *labels);
  if (auto taints = nodes::parse_taints(text))
    KUBUS_CHECK(*nodes::parse_taints(nodes::taints_text(*taints)) == *taints);
  if (nodes::Reserved sum; nodes::add_reserved(text, &sum))
    KUBUS_CHECK(nodes::add_reserved(text, &sum) && sum.cpu_milli.value_or(0) >= 0);
  if (auto condition = cli::parse_condition(text)) (*condition)(Object());
  if (auto digits = cli::parse_fingerprint(text))
    KUBUS_CHECK(*cli::parse_fingerprint(*digits) == *digits);
  machine::check_runc_version(text);
  (void)cli::parse_sort_field(text);
  (void)cli::parse_key_change(text);
  (void)cli::parse_port_argument(text);
  (void)inquiry::parse_point("--at", text, 1'790'000'000'000'000'000);
  (void)bus::parse_grant(text, schema::builtin_registry());
}

void check_members(std::string_view edits) {
  machine::PlaneMachine one{"a", "10.0.0.1", 1, 2};
  for (Buffer bytes : {machine::encode(machine::MachineStatus{one, "r", "p", "s", {1, 2}}),
                       machine::encode(machine::MachineList{1, {one, one}}, {1, 2}),
                       machine::encode(machine::KeyFile{"k", {1}}),
                       machine::encode(machine::RotationMessage{"a", "s", "m", {1}}),
                       Buffer(edits.begin(), edits.end())}) {
    if (bytes.size() != edits.size()) fuzz::edit(&bytes, edits);
    machine::decode_member_status(bytes);
    machine::decode_machine_status(bytes);
    machine::decode_proof(bytes);
    machine::decode_key_file(bytes);
    machine::decode_rotation_message(bytes);
    bus::decode_node_heartbeat(bytes);
    if (auto list = machine::decode_machine_list(bytes)) KUBUS_CHECK(!list->machines.empty());
  }
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fuzz::Input in(data, size);
  std::string_view what = in.line();
  std::string text(in.rest());
  if (what == "toml") check_toml(text);
  if (what == "config") check_config(text);
  if (what == "kubeconfig") check_kubeconfig(text);
  if (what == "edit") check_edit(text);
  if (what == "word") check_word(text);
  if (what == "word" && bus::is_user_key(text)) KUBUS_CHECK(text.starts_with("U"));
  if (what == "members") check_members(text);
  return 0;
}

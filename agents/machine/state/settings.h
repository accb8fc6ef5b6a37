// The table of settings. The options of `up` and `join`, the reference, config.json, what a machine
// of the control plane copies and compares, and what a backup holds all derive from it.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "agents/machine/state/config.h"
#include "schemas/lib/options/options.h"

namespace kubus::machine {

struct Setting {
  enum class Type : uint8_t { kNone, kFlag, kText, kNumber, kPort, kList, kTimesOfKinds };
  // A member of ClusterConfig, whose initial value is the default.
  struct Field {
    Type type = Type::kNone;
    boost::json::value (*get)(const ClusterConfig&) = nullptr;
    bool (*set)(const boost::json::value&, ClusterConfig*) = nullptr;  // false: the wrong type
  };
  enum class Owner : uint8_t {
    kCluster,  // equal on all machines of the control plane
    kMachine,  // of one machine of the control plane
    kNode      // of any one machine: an option of `join` too
  };
  enum class Change : uint8_t { kNever, kWithRestart, kUnlessNone, kWithStreamVerb };

  std::string option = {};  // "": Kubus chooses the value
  std::string key = {};     // in config.json; "": the option only changes other settings
  Field field = {};
  Owner owner = Owner::kMachine;
  Change change = Change::kWithRestart;
  std::string value = {}, help = {};  // a kFlag with a `value` takes on or off
  int64_t min = 0, max = INT64_MAX;   // of a kNumber
  std::vector<std::string> choices = {};
  // Checks and normalizes a value that the option has just set. An error continues "--OPTION".
  Status (*accept)(ClusterConfig*) = nullptr;
  // Machines of 0.2.0 pass it to each other: see authentication.h.
  bool spreads = false;

  // Whether it is a field of the ClusterSettings.
  bool is_shared() const {
    return change == Change::kWithStreamVerb ||
           (owner == Owner::kCluster && change == Change::kWithRestart && !option.empty());
  }
};
using Settings = std::vector<const Setting*>;

const std::vector<Setting>& all_settings();

// "--keep-hours, --keep-kind"
std::string option_names(const Settings& settings);
// The settings with an option that `up --restart` can change. `only_of_cluster`: only those that
// must get the same value on each machine of the control plane.
Settings changeable_settings(bool only_of_cluster = false);
// All options with their keys and owners, and whether they can change.
std::string settings_as_markdown();

void declare_settings(Options* options, bool only_of_node = false);
// Sets the values of the given options, and returns the settings that changed. Port 0, which stands
// for any free one, changes nothing. kBadRequest names the option that is wrong.
Result<Settings> apply_options(const OptionValues& options, ClusterConfig* config);
// Returns the given options that apply_options() skips because this machine is only a node.
Settings ignored_options(const OptionValues& options, const ClusterConfig& config);
// kBadRequest names options whose values contradict each other.
Status check_settings(const ClusterConfig& config);
// The same for a change on an existing machine, whose files can stand against it too.
Status check_changed_settings(const Layout& layout, const ClusterConfig& before,
                              const ClusterConfig& after);
// Returns the kubelet's options for the number of Pods, reservations, labels and taints. Defaults
// are left out: a kubelet of an earlier release doesn't know these options.
std::vector<std::string> node_arguments(const ClusterConfig& config);
// Returns the commands with which an administrator removes or changes the taints that `after` has
// dropped or changed.
std::vector<std::string> taint_commands(const ClusterConfig& before, const ClusterConfig& after);
// For new nodes only: an existing one can't change its name.
Status check_node_name(const std::string& name);
// kBadRequest names those of the `changed` settings that an existing cluster can't change.
Status check_fixed_settings(const Settings& changed, const ClusterConfig& before,
                            const ClusterConfig& after);

// Returns the shared settings that don't have their default.
boost::json::object shared_values(const ClusterConfig& config);
// Marks a shared setting as root's choice, which then replaces the cluster's value.
void choose_setting(const std::string& key, ClusterConfig* config);
// Takes the settings that came with a token or a backup for the cluster's, so that only later
// changes count as root's.
void agree_on_copied_settings(ClusterConfig* config);

boost::json::object settings_as_json(const ClusterConfig& config, bool only_of_cluster = false);
// Sets the values that the object has, and ignores unknown keys. kBadRequest names a malformed one.
Status take_settings(const boost::json::object& from, ClusterConfig* config);
// Sets the settings of a backup that was restored since the last start, and returns those that
// changed.
Result<Settings> take_restored_settings(const Layout& layout, ClusterConfig* config);

}  // namespace kubus::machine

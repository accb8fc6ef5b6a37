#include "agents/machine/settings/choices.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <boost/json/serialize.hpp>
#include <csignal>

#include "agents/machine/session/waiting.h"
#include "agents/machine/settings/local_settings.h"
#include "agents/machine/state/authentication.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/settings.h"
#include "agents/machine/supervisor/supervisor.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::machine {
namespace {

// A malformed schedule can be replaced too.
Status change_local_settings(const Layout& layout,
                             const std::function<void(LocalSettings*)>& change) {
  auto config = read_config(layout);
  if (!config) return config.error();
  LocalSettings next{*config};
  if (auto schedule = read_backup_schedule(layout)) next.schedule = *schedule;
  change(&next);
  Status s = write_backup_schedule(layout, next.schedule);
  if (s) s = write_config(layout, next.config);
  if (pid_t pid = lock_owner(layout.lock()); pid != 0) ::kill(pid, SIGHUP);
  return s;
}

}  // namespace

std::string await_shared_settings(const Layout& layout) {
  using namespace std::chrono_literals;
  // Beside members of an earlier release, the object doesn't exist.
  auto is_pending = [&] {
    auto config = read_config(layout);
    if (!config || config->joined() || lock_owner(layout.lock()) == 0) return false;
    if (exists(pending_secret_file(layout))) return true;
    return config->follows_store ? !config->chosen_settings.empty() : !is_replicated(layout);
  };
  if (!is_pending()) return "";
  auto session = Session::without_cluster(layout);
  Deadline deadline(*session, 10s);
  while (is_pending()) {
    if (!pause(*session, 20ms, deadline))
      return "the settings are in force here, and reach the cluster when its store accepts them";
  }
  return "";
}

Status check_against_guests(const Layout& layout, const ClusterConfig& running,
                            const ClusterConfig& next) {
  const boost::json::object before = shared_values(running), after = shared_values(next);
  boost::json::object patch;
  for (const char* key : {"guests", "apiNames", "ingressAddress", "loadBalancerRange"}) {
    if (value_in(before, key) != value_in(after, key))
      make_object(patch, "spec")[key] = value_in(after, key);
  }
  if (!running.guests || patch.empty()) return {};
  auto session = Session::open(layout);
  if (!session) return {};
  auto request = kit::merge_patch_request(settings::key(), boost::json::serialize(patch), {});
  request.dry_run = true;
  auto answer = (*session)->call(std::move(request));
  if (answer || answer.error().code != Code::kForbidden) return {};
  return answer.error();
}

Status choose_backup_schedule(const Layout& layout, const std::optional<BackupSchedule>& schedule,
                              const std::string& name) {
  return change_local_settings(layout, [&](LocalSettings* local) {
    local->schedule = schedule;
    if (!name.empty()) local->config.backup_destination_name = name;
    choose_setting(kScheduleKey, &local->config);
  });
}

Status define_backup_destination(Session& session, const std::string& name,
                                 const std::string& destination) {
  auto object = session.get(settings::key());
  if (!object) return object.error();
  bool scheduled = !settings::schedule_in(settings::spec_of(*object), name).empty();
  return change_local_settings(session.layout(), [&](LocalSettings* local) {
    local->config.backup_destination = destination;
    if (local->schedule) local->schedule->destination = destination;
    local->config.backup_destination_name = name;
    if (local->config.follows_store)
      local->agree({kScheduleKey}, scheduled ? local->values() : SettingValues());
  });
}

std::vector<Finding> settings_not_in_force(Session& session) {
  std::vector<Finding> out;
  auto object = session.get(settings::key());
  if (!object) return out;
  const boost::json::object spec = settings::spec_of(*object);
  const std::vector<settings::MachineEntry> machines = settings::machines_of(*object);
  for (const Setting& s : all_settings()) {
    if (!s.is_shared() ||
        std::ranges::count(array_in(spec, "undecided"), boost::json::value(s.key)) == 0)
      continue;
    std::vector<std::string> values;
    for (const settings::MachineEntry& one : machines) {
      std::string value = string_in(one.in_force, s.key);
      if (value.empty()) value = boost::json::serialize(value_in(spec, s.key));
      values.push_back(fmt::format("{} on {}", value == "null" ? "the default" : value, one.name));
    }
    out.push_back(
        {fmt::format("{} is undecided: {}", s.key, fmt::join(values, ", ")),
         "with `kubus edit clustersettings cluster`, change it or remove it from spec.undecided"});
  }
  for (const boost::json::value& schedule : array_in(spec, kScheduleKey)) {
    std::string name = string_in(schedule, "destination");
    if (std::ranges::count(machines, name, &settings::MachineEntry::backup_destination) > 0)
      continue;
    out.push_back(
        {fmt::format("no machine has the destination {}, so its schedule saves nothing", name),
         fmt::format("`kubus backup --to DESTINATION --define {}`, or remove the schedule with "
                     "`kubus edit clustersettings cluster`",
                     name)});
  }
  return out;
}

}  // namespace kubus::machine

#include "agents/machine/settings/local_settings.h"

#include <algorithm>
#include <boost/json.hpp>

#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/settings.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

bool has_key(const SettingKeys& keys, const std::string& key) {
  return std::ranges::count(keys, key) > 0;
}

void copy_value(const json::object& from, const std::string& key, json::object* to) {
  to->erase(key);
  if (from.contains(key)) (*to)[key] = from.at(key);
}

std::optional<BackupSchedule> schedule_for(const ClusterConfig& config,
                                           const json::object& fields) {
  if (fields.empty()) return std::nullopt;
  return schedule_of(config.backup_destination, fields);
}

// Checks and normalizes the value as its option would.
Status take_field(const Setting& s, const json::value& value, ClusterConfig* config) {
  if (value.is_null()) return {};
  if (Status taken = take_settings({{s.key, value}}, config); !taken) return taken;
  // Such an option names a file, but the field has its content. The API must not name files.
  if (s.accept == nullptr || s.value == "FILE") return {};
  Status accepted = s.accept(config);
  return accepted ? accepted : Error(Code::kBadRequest, s.key + " " + accepted.error().message);
}

}  // namespace

SettingValues LocalSettings::values() const {
  SettingValues out = shared_values(config);
  if (schedule) out[kScheduleKey] = schedule_as_json(*schedule, config.backup_destination_name);
  return out;
}

SettingValues LocalSettings::agreed() const {
  boost::system::error_code ignored;
  json::value all = json::parse(config.agreed_settings, ignored);
  return all.is_object() ? all.get_object() : SettingValues();
}

void LocalSettings::take(const SettingKeys& keys, const SettingValues& from) {
  uint64_t deleted = config.stream_deleted;
  for (const Setting& s : all_settings()) {
    if (s.is_shared() && has_key(keys, s.key))
      s.field.set(from.contains(s.key) ? from.at(s.key) : s.field.get({}), &config);
  }
  config.stream_deleted = std::max(config.stream_deleted, deleted);
  if (has_key(keys, kScheduleKey)) schedule = schedule_for(config, object_in(from, kScheduleKey));
}

void LocalSettings::agree(const SettingKeys& keys, const SettingValues& from) {
  SettingValues all = agreed();
  for (const std::string& key : keys) {
    copy_value(from, key, &all);
    std::erase(config.chosen_settings, key);
  }
  if (all != agreed() || config.agreed_settings.empty())
    config.agreed_settings = json::serialize(all);
}

std::string settings_name_of(const ClusterConfig& config, const Layout& layout) {
  if (auto plane = read_control_plane(layout); plane && *plane) return (*plane)->member;
  return config.node.empty() ? kNamelessMachine : config.node;
}

Result<LocalSettings> read_local_settings(const Layout& layout) {
  auto config = read_config(layout);
  if (!config) return config.error();
  auto schedule = read_backup_schedule(layout);
  if (schedule) return LocalSettings{*config, *schedule};
  if (schedule.error().code != Code::kNotFound) return schedule.error();
  return LocalSettings{*config};
}

// The schedule comes first. After a crash in between it equals the spec's, which is no difference.
Status replace_local_settings(const Layout& layout, const LocalSettings& before,
                              const LocalSettings& after) {
  if (after.schedule != before.schedule) {
    if (Status s = write_backup_schedule(layout, after.schedule); !s) return s;
  }
  return before.config == after.config ? Status()
                                       : replace_config(layout, before.config, after.config);
}

// As in a merge of three versions, the agreed value shows which side has changed. If both have,
// root's choice wins.
SettingsDifference compare_settings(const LocalSettings& local, const json::object& spec) {
  const ClusterConfig& config = local.config;
  LocalSettings theirs;
  std::map<std::string, Status> checked{{kScheduleKey, {}}};
  for (const Setting& s : all_settings()) {
    if (s.is_shared()) checked[s.key] = take_field(s, value_in(spec, s.key), &theirs.config);
  }
  // A restored spec can lack an order that this machine has executed.
  bool lacks_order = theirs.config.stream_deleted < config.stream_deleted;
  theirs.config.backup_destination_name = config.backup_destination_name;
  theirs.schedule =
      schedule_for(config, settings::schedule_in(spec, config.backup_destination_name));
  SettingsDifference out{.wanted = theirs.values()};
  const SettingValues own = local.values(), agreed = local.agreed();
  for (const auto& [key, valid] : checked) {
    bool equal = value_in(own, key) == value_in(out.wanted, key);
    bool undecided = std::ranges::count(array_in(spec, "undecided"), json::value(key)) > 0;
    // Each machine has had a schedule of its own, so that is never in dispute.
    bool first = config.agreed_settings.empty() && key != kScheduleKey;
    bool edited = (!first && value_in(own, key) != value_in(agreed, key)) ||
                  (key == "streamDeleted" && lacks_order);
    if (has_key(config.chosen_settings, key) ? !equal || undecided : !equal && edited) {
      out.chosen.push_back(key);
    } else if (equal) {
      out.equal.push_back(key);
    } else if (undecided || first) {
      (undecided ? out.undecided : out.disputed).push_back(key);
    } else {
      out.outdated.push_back(key);
      if (!valid) out.valid = valid;
    }
  }
  return out;
}

json::object spec_with(json::object spec, const SettingKeys& keys, const LocalSettings& local) {
  const SettingValues own = local.values();
  auto remove_items = [&](const char* list, auto is_gone) -> json::array& {
    json::array& all = make_array(spec, list);
    all.erase(std::remove_if(all.begin(), all.end(), is_gone), all.end());
    return all;
  };
  for (const std::string& key : keys) {
    remove_items("undecided", [&](const json::value& one) { return one == json::value(key); });
    if (key != kScheduleKey) {
      copy_value(own, key, &spec);
      continue;
    }
    json::array& schedules = remove_items(kScheduleKey, [&](const json::value& one) {
      return text_in(one, "destination") == local.config.backup_destination_name;
    });
    if (local.schedule) schedules.push_back(own.at(key));
  }
  return spec;
}

}  // namespace kubus::machine

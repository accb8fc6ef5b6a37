#include "agents/machine/state/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/ranges.h"
#include "schemas/lib/base/duration.h"
#include "services/common/host/os/files.h"
#include "services/history/records/retention.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

// "a, b or c"
std::string alternatives(const std::vector<std::string>& words) {
  return fmt::format("{} or {}", fmt::join(words.begin(), words.end() - 1, ", "), words.back());
}

// `text`: "pods=6h"
Status add_time_of_kind(const std::string& text, json::object* to) {
  auto kept = archive::parse_kind_kept(text, schema::builtin_registry());
  if (!kept) return kept.error();
  (*to)[kept->name] = duration_text(kept->time);
  return {};
}

// Returns the value of a given option as config.json would have it.
Result<json::value> option_as_json(const Setting& s, const OptionValues& options,
                                   json::value present) {
  using enum Setting::Type;
  const std::string& text = options.text(s.option);
  if (!s.choices.empty() && std::ranges::count(s.choices, text) == 0)
    return Error(Code::kBadRequest,
                 fmt::format("must be {}, not \"{}\"", alternatives(s.choices), text));
  int64_t number = options.number(s.option);
  if (s.field.type == kFlag) return json::value(options.flag(s.option));
  if (s.field.type == kText) return json::value(text);
  if (s.field.type == kList) {
    std::vector<std::string> items = options.list(s.option);
    std::erase_if(items, [](const std::string& item) { return item.empty() || item == "off"; });
    return json::value_from(items);
  }
  if (s.field.type == kPort && number == 0) return present;
  if (s.field.type != kTimesOfKinds) return json::value(number);
  for (const std::string& item : options.list(s.option)) {
    if (Status added = add_time_of_kind(item, &present.as_object()); !added) return added.error();
  }
  return present;
}

Status apply_option(const Setting& s, const OptionValues& options, ClusterConfig* config) {
  if (s.field.get == nullptr) return s.accept(config);
  json::value present = s.field.get(*config);
  auto value = option_as_json(s, options, present);
  if (!value) return value.error();
  s.field.set(*value, config);
  return s.accept != nullptr && *value != present ? s.accept(config) : Status();
}

// A machine that joined has no control plane whose settings could change.
bool is_ignored(const Setting& s, const ClusterConfig& config) {
  return config.joined() && s.owner != Setting::Owner::kNode &&
         s.change == Setting::Change::kWithRestart;
}

// An error continues the key.
Status take_stored(const Setting& s, const json::value& value, ClusterConfig* config) {
  using enum Setting::Type;
  auto must_be = [](const std::string& what) {
    return Error(Code::kBadRequest, fmt::format("must be {}", what));
  };
  bool set = s.field.set(value, config);
  auto within = [&](int64_t min, int64_t max) -> Status {
    boost::system::error_code code;
    auto n = value.to_number<int64_t>(code);
    if (set && !code && n >= min && n <= max) return {};
    return must_be(fmt::format("a number from {} to {}", min, max));
  };
  if (s.field.type == kNumber) return within(s.min, s.max);
  if (s.field.type == kPort) return within(1, UINT16_MAX);
  if (s.field.type == kFlag) return set ? Status() : must_be("true or false");
  if (s.field.type == kList) return set ? Status() : must_be("a list of strings");
  if (!set) return must_be(s.field.type == kText ? "a string" : "an object with strings");
  if (s.field.type == kText) {
    bool known = s.choices.empty() || std::ranges::count(s.choices, value.get_string().c_str()) > 0;
    return known ? Status() : must_be(alternatives(s.choices));
  }
  json::object kinds;
  for (const auto& [kind, time] : value.get_object()) {
    Status added = add_time_of_kind(std::string(kind) + "=" + time.get_string().c_str(), &kinds);
    if (!added) return added;
  }
  return {};
}

}  // namespace

std::string option_names(const Settings& settings) {
  std::string out;
  for (const Setting* s : settings) {
    if (!s->option.empty()) out += fmt::format("{}--{}", out.empty() ? "" : ", ", s->option);
  }
  return out;
}

Settings changeable_settings(bool only_of_cluster) {
  Settings out;
  for (const Setting& s : all_settings()) {
    if (s.option.empty() || s.change != Setting::Change::kWithRestart) continue;
    if (!only_of_cluster || (s.owner == Setting::Owner::kCluster && !s.spreads)) out.push_back(&s);
  }
  return out;
}

std::string settings_as_markdown() {
  constexpr const char* kOwners[] = {"the cluster", "a machine of the control plane", "each node"};
  constexpr const char* kChanges[] = {"no", "yes", "unless it is `none`", "with `kubus stream`"};
  std::string out = "| Option | Key | Belongs to | Can change |\n|---|---|---|---|\n";
  for (const Setting& s : all_settings()) {
    if (s.option.empty() || s.key.empty()) continue;
    out += fmt::format("| `--{}` | `{}` | {} | {} |\n", s.option, s.key,
                       kOwners[s.is_shared() ? 0 : static_cast<size_t>(s.owner)],
                       kChanges[static_cast<size_t>(s.change)]);
  }
  return out;
}

void declare_settings(Options* options, bool only_of_node) {
  using enum Setting::Type;
  json::object defaults = settings_as_json({});
  for (const Setting& s : all_settings()) {
    if (s.option.empty() || (only_of_node && s.owner != Setting::Owner::kNode)) continue;
    const json::value& usual = defaults[s.key];
    if (s.value.empty()) {
      options->flag(s.option, s.help);
    } else if (s.field.type == kNumber || s.field.type == kPort) {
      auto fallback = usual.is_null() ? std::nullopt : std::optional(usual.to_number<int64_t>());
      options->number(s.option, s.value, s.help, fallback)
          .range(s.min, s.field.type == kPort ? UINT16_MAX : s.max);
    } else if (usual.is_structured()) {
      options->list(s.option, s.value, s.help);
    } else {
      Option& option = options->text(s.option, s.value, s.help);
      if (usual.is_string() && !usual.get_string().empty())
        option.fallback = usual.get_string().c_str();
    }
  }
}

Result<Settings> apply_options(const OptionValues& options, ClusterConfig* config) {
  Settings changed;
  for (const Setting& s : all_settings()) {
    if (!options.has(s.option) || !options.given(s.option)) continue;
    if (is_ignored(s, *config)) continue;
    ClusterConfig before = *config;
    if (Status applied = apply_option(s, options, config); !applied)
      return Error(Code::kBadRequest, fmt::format("--{} {}", s.option, applied.error().message));
    if (*config != before) changed.push_back(&s);
    // Also without a change, because this machine's copy may be out of date.
    if (s.is_shared() && config->follows_store) choose_setting(s.key, config);
  }
  return changed;
}

Settings ignored_options(const OptionValues& options, const ClusterConfig& config) {
  Settings out;
  for (const Setting& s : all_settings()) {
    if (options.has(s.option) && options.given(s.option) && is_ignored(s, config))
      out.push_back(&s);
  }
  return out;
}

Status check_fixed_settings(const Settings& changed, const ClusterConfig& before,
                            const ClusterConfig& after) {
  using enum Setting::Change;
  Settings fixed, of_stream;
  for (const Setting* s : changed) {
    bool has_none = s->change == kUnlessNone &&
                    (s->field.get(before) == "none" || s->field.get(after) == "none");
    if (s->change == kNever || has_none) fixed.push_back(s);
    if (s->change == kWithStreamVerb) of_stream.push_back(s);
  }
  if (fixed.empty() && of_stream.empty()) return {};
  if (option_names(fixed) == "--pod-cidr")
    return Error(
        Code::kBadRequest,
        "`up` can't change --pod-cidr of an existing cluster; `kubus range add` adds a range");
  return Error(Code::kBadRequest,
               fmt::format("`up` can't change {} of an existing cluster; {}",
                           option_names(fixed.empty() ? of_stream : fixed),
                           fixed.empty() ? "use `kubus stream enable`"
                                         : "create another one with --state DIR"));
}

Status check_changed_settings(const Layout& layout, const ClusterConfig& before,
                              const ClusterConfig& after) {
  if (Status s = check_settings(after); !s) return s;
  // The cluster leaves WireGuard only after it has taken the other settings.
  if (after.guests && !before.guests && before.network == "wireguard")
    return Error(Code::kBadRequest, "leave the private network first, and then turn guests on");
  if (std::string added = read_added_ranges(layout); overlap(after.load_balancer_range, added))
    return Error(Code::kBadRequest, "--load-balancer-range " + after.load_balancer_range +
                                        " overlaps the added Pod ranges " + added);
  auto plane = read_control_plane(layout);
  if (plane && *plane && !after.ingress_address.empty() &&
      after.ingress_address == (*plane)->api_address)
    return Error(Code::kBadRequest, "--ingress-address is the API's address; choose an unused one");
  if (after.api_names != before.api_names && !exists(layout.pki("ca.key")))
    return Error(Code::kBadRequest, "--api-name needs " + layout.pki("ca.key") + "; put it back");
  return {};
}

json::object settings_as_json(const ClusterConfig& config, bool only_of_cluster) {
  json::object out;
  for (const Setting& s : all_settings()) {
    if (s.key.empty() || (only_of_cluster && s.owner != Setting::Owner::kCluster)) continue;
    json::value value = s.field.get(config);
    bool no_port = s.field.type == Setting::Type::kPort && value == 0;
    if (!value.is_null() && !no_port) out[s.key] = std::move(value);
  }
  return out;
}

json::object shared_values(const ClusterConfig& config) {
  static const ClusterConfig kDefaults;
  json::object out;
  for (const Setting& s : all_settings()) {
    if (s.is_shared() && s.field.get(config) != s.field.get(kDefaults))
      out[s.key] = s.field.get(config);
  }
  return out;
}

void choose_setting(const std::string& key, ClusterConfig* config) {
  std::erase(config->trial_settings, key);
  if (std::ranges::count(config->chosen_settings, key) == 0) config->chosen_settings.push_back(key);
}

// Neither has the stream or a schedule. An existing machine keeps its own, so a restore doesn't
// change its backups.
void agree_on_copied_settings(ClusterConfig* config) {
  config->agreed_settings = json::serialize(shared_values(*config));
  config->trial_settings = config->chosen_settings = {};
  if (config->follows_store)
    config->chosen_settings = {"streamEvents", "streamMaxBytes", "backupSchedules"};
}

Status take_settings(const json::object& from, ClusterConfig* config) {
  for (const Setting& s : all_settings()) {
    const json::value* value = s.key.empty() ? nullptr : from.if_contains(s.key);
    if (Status taken = value != nullptr ? take_stored(s, *value, config) : Status(); !taken)
      return Error(Code::kBadRequest, s.key + " " + taken.error().message);
  }
  return {};
}

Result<Settings> take_restored_settings(const Layout& layout, ClusterConfig* config) {
  std::string path = layout.restored_settings();
  Settings changed;
  if (!exists(path)) return changed;
  auto text = read_file(path);
  if (!text) return text.error();
  boost::system::error_code code;
  json::value all = json::parse(*text, code);
  ClusterConfig saved;  // what the backup lacks had its default
  Status taken = all.is_object() ? take_settings(all.get_object(), &saved)
                                 : Error(Code::kBadRequest, "isn't a JSON object");
  if (!taken) return Error(Code::kBadRequest, path + ": " + taken.error().message);
  for (const Setting& s : all_settings()) {
    if (s.owner != Setting::Owner::kCluster || s.field.get(saved) == s.field.get(*config)) continue;
    s.field.set(s.field.get(saved), config);
    changed.push_back(&s);
  }
  agree_on_copied_settings(config);
  return changed;
}

}  // namespace kubus::machine

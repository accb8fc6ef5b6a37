#include "services/common/kinds/backups/hooks.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <chrono>
#include <tuple>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/backups/names.h"

namespace kubus::backups {
namespace {

using Words = std::vector<std::string>;

constexpr int64_t kDatabaseSeconds = 3600;

// A value is either a JSON array of strings, or one text that follows `before_text`.
std::optional<Words> words_in(std::string_view value, Words before_text) {
  value = trimmed(value);
  boost::system::error_code malformed;
  boost::json::value list = boost::json::parse(value, malformed);
  Words out;
  if (!malformed && list.is_array()) {
    for (const boost::json::value& word : list.get_array()) {
      if (!word.is_string()) return std::nullopt;
      out.emplace_back(word.get_string());
    }
  } else if (!value.empty() && !value.starts_with("[\"")) {
    out = std::move(before_text);
    out.emplace_back(value);
  }
  auto has_null = [](const std::string& word) { return word.find('\0') != word.npos; };
  if (out.empty() || std::ranges::any_of(out, has_null)) return std::nullopt;
  return out;
}

bool is_inside_volume(const std::string& path) {
  return std::ranges::none_of(split_text(path, '/'), [](std::string_view part) {
    return part.empty() || part == "." || part == "..";
  });
}

bool has_container(const core::v1::PodSpec& spec, std::string_view name) {
  for (const auto* list : {spec.containers(), spec.init_containers()}) {
    for (const auto* container : Elements(list)) {
      if (text_of(container->name()) == name) return true;
    }
  }
  return false;
}

// Returns what is wrong with the annotation; null: nothing.
const char* read_hook(std::string_view name, std::string_view value, const core::v1::PodSpec& spec,
                      Hooks* out) {
  if (name == "before" || name == "after") {
    auto command = words_in(value, {"/bin/sh", "-c"});
    if (!command) return "must be a shell command, or a JSON array of strings";
    (name == "before" ? out->before : out->after) = *std::move(command);
    out->allows_detection = false;
  } else if (name == "container") {
    if (!has_container(spec, value)) return "must name a container of the Pod";
    out->container = value;
  } else if (name == "timeout") {
    auto time = parse_duration(value);
    if (!time || *time < std::chrono::seconds(1) || *time > std::chrono::hours(24))
      return "must be a duration from 1s to 24h";
    out->timeout_seconds = std::chrono::ceil<std::chrono::seconds>(*time).count();
  } else if (name == "exclude") {
    auto paths = words_in(value, {});
    if (!paths || !std::ranges::all_of(*paths, is_inside_volume))
      return "must be a path from the volume's root, such as cache/tmp, or a JSON array of them";
    out->excluded = *std::move(paths);
  } else if (name == "database") {
    out->database = database_named(value);
    if (out->database == Database::kNone && value != "none")
      return "must be postgres, mariadb, mysql, redis, sqlite or none";
    out->allows_detection = false;
  } else {
    return "is unknown; use database, before, after, container, timeout or exclude";
  }
  return nullptr;
}

std::vector<ClaimMount> claim_mounts_of(const core::v1::PodSpec& spec,
                                        const core::v1::Container& container) {
  std::vector<ClaimMount> out;
  for (const auto* volume : Elements(spec.volumes())) {
    if (volume->persistent_volume_claim() == nullptr && volume->ephemeral() == nullptr) continue;
    for (const auto* mount : Elements(container.volume_mounts())) {
      if (text_of(mount->name()) == text_of(volume->name()))
        out.push_back({string_of(volume->name()), string_of(mount->mount_path())});
    }
  }
  return out;
}

// Unless the Pod names a container, it is the first with the volume, or with any claim if that is
// "". One whose image or name has the name of the database precedes the others.
void choose_database_container(const core::v1::PodSpec& spec, std::string_view volume, Hooks* out) {
  auto has_files = [&](const ClaimMount& mount) {
    return volume.empty() || mount.volume == volume;
  };
  auto rank = [&](const core::v1::Container* container) {
    std::string names = string_of(container->image()) + " " + string_of(container->name());
    return std::tuple(text_of(container->name()) == out->container,
                      std::ranges::any_of(claim_mounts_of(spec, *container), has_files),
                      names.find(name_of(out->database)) != names.npos);
  };
  const core::v1::Container* best = spec.containers()->Get(0);
  for (const auto* list : {spec.containers(), spec.init_containers()}) {
    for (const auto* container : Elements(list)) {
      bool runs = list == spec.containers() || text_of(container->restart_policy()) == "Always";
      if (runs && rank(container) > rank(best)) best = container;
    }
  }
  out->container = text_of(best->name());
  out->claim_mounts = claim_mounts_of(spec, *best);
  for (const auto* list : {best->command(), best->args()}) {
    for (const auto* word : Elements(list)) out->arguments.emplace_back(text_of(word));
  }
}

}  // namespace

bool has_hooks(const Object& pod) {
  for (const auto* entry : Elements(pod.meta().annotations())) {
    if (text_of(entry->key()).starts_with(kHookPrefix)) return true;
  }
  return false;
}

Result<Hooks> hooks_of(const Object& pod) {
  Hooks out;
  const core::v1::PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  if (spec == nullptr || Elements(spec->containers()).empty()) return out;
  if (pod.annotation("backup.kubus.io/database").value_or("none") != "none") {
    out.timeout_seconds = kDatabaseSeconds;
  } else {
    out.container = text_of(spec->containers()->Get(0)->name());
  }
  for (const auto* entry : Elements(pod.meta().annotations())) {
    std::string_view key = text_of(entry->key());
    if (!key.starts_with(kHookPrefix)) continue;
    if (const char* wrong =
            read_hook(key.substr(kHookPrefix.size()), text_of(entry->value()), *spec, &out))
      return Error(Code::kInvalid,
                   fmt::format("the annotation {} of Pod {} {}", key, pod.name(), wrong));
  }
  if (out.database == Database::kNone) return out;
  if (!out.before.empty() || !out.after.empty()) {
    return Error(
        Code::kInvalid,
        fmt::format("the annotation {}database of Pod {} replaces before and after; remove "
                    "them",
                    kHookPrefix, pod.name()));
  }
  choose_database_container(*spec, "", &out);
  return out;
}

Hooks hooks_for_detected(const Object& pod, Hooks own, Database database, std::string_view volume) {
  own.database = database;
  if (!pod.annotation("backup.kubus.io/timeout")) own.timeout_seconds = kDatabaseSeconds;
  if (!pod.annotation("backup.kubus.io/container")) own.container.clear();
  choose_database_container(*pod.as<core::v1::Pod>()->spec(), volume, &own);
  return own;
}

}  // namespace kubus::backups

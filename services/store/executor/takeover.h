// Which other field managers `kubus apply` succeeds: kubectl's client-side apply, and the caller's
// own edits with the CLI.
#pragma once

#include <algorithm>
#include <boost/json/parse.hpp>

#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/ownership.h"
#include "services/store/executor/write.h"
#include "services/store/kinds/values.h"

namespace kubus::store {

inline constexpr std::string_view kCliApplyManager = "kubus", kRemoteCliManager = "kubus-remote";

// Returns the manager of the caller's edits with the CLI; "" if the user's name can't be part of
// one.
inline std::string cli_manager_of(const Scope& s) {
  if (s.caller.identity == nullptr) return std::string(s.caller.actor);
  constexpr size_t kMaxUser = 100;
  std::string_view user = text_of(s.caller.identity->user());
  bool plain = std::ranges::all_of(user, [](char c) { return c >= ' ' && c <= '~'; });
  if (!plain || user.size() > kMaxUser) return "";
  return std::string(kRemoteCliManager).append(":").append(user);
}

// All remote CLIs send one name. Adds the user to it, so each user's fields have their own entry.
inline patch::Manager with_remote_user(const Scope& s, patch::Manager who) {
  if (who.name != kRemoteCliManager || s.caller.identity == nullptr) return who;
  if (std::string own = cli_manager_of(s); !own.empty()) who.name = std::move(own);
  return who;
}

// Gives `who` the fields of kubectl's last manifest that nobody has changed since, and the
// annotation that holds it. Defaults and allocated values lose their owner, and so they stay.
// Does nothing if `who` already applies only a part of these fields: its next apply would remove
// the rest.
inline void succeed_client_side_apply(const schema::TypeInfo& type, const json::value& live,
                                      const json::value& applied, const patch::Manager& who,
                                      std::vector<patch::Manager>* managers) {
  constexpr std::string_view kNote = "kubectl.kubernetes.io/last-applied-configuration";
  auto note_in = [&](const json::value& object) {
    return kinds::text_in(kinds::object_in(kinds::object_in(object, "metadata"), "annotations"),
                          kNote);
  };
  auto is_kubectl = [](const patch::Manager& m) {
    return !m.apply && m.subresource.empty() && m.name == "kubectl-client-side-apply";
  };
  // A manifest with the annotation is an export, which leaves the object to kubectl.
  if (!note_in(applied).empty() || std::ranges::none_of(*managers, is_kubectl)) return;
  boost::system::error_code malformed;
  json::value last = json::parse(note_in(live), malformed);
  if (!last.is_object()) return;
  auto fields_with_note = [&](json::value manifest) {
    json::object& meta = kinds::make_object(manifest.get_object(), "metadata");
    kinds::make_object(meta, "annotations")[kNote] = "";
    return patch::FieldSet::of(type, manifest);
  };
  const patch::FieldSet listed = fields_with_note(std::move(last));
  patch::FieldSet taken;
  for (const patch::Manager& m : *managers) {
    if (is_kubectl(m)) taken = taken.united(m.fields.set().common(listed));
  }
  if (taken.empty()) return;
  auto is_own = [&](const patch::Manager& m) {
    return m.apply && m.subresource.empty() && m.name == who.name;
  };
  auto own = std::ranges::find_if(*managers, is_own);
  if (own != managers->end() &&
      !taken.without(own->fields.set()).without(fields_with_note(applied)).empty())
    return;
  std::erase_if(*managers, is_kubectl);
  own = std::ranges::find_if(*managers, is_own);
  (own == managers->end() ? managers->emplace_back(who) : *own).fields.add(taken);
}

// Like patch::apply() without force, but fields that the caller has edited with the CLI are no
// conflict.
inline Result<json::value> apply_over_own_edits(const Scope& s, const schema::KindInfo& kind,
                                                const json::value& live, const json::value& applied,
                                                const patch::Manager& who,
                                                std::vector<patch::Manager>* managers) {
  const std::string own = cli_manager_of(s);
  auto is_own = [&](const patch::Manager& m) { return !m.apply && m.name == own; };
  if (own.empty() || std::ranges::none_of(*managers, is_own))
    return patch::apply(kind, live, applied, who, false, managers);
  std::vector<patch::Manager> others = *managers;
  for (patch::Manager& m : others) {
    if (is_own(m)) m.fields = {};
  }
  if (auto trial = patch::apply(kind, live, applied, who, false, &others); !trial) return trial;
  return patch::apply(kind, live, applied, who, true, managers);
}

}  // namespace kubus::store

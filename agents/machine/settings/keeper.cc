#include "agents/machine/settings/keeper.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>

#include "agents/machine/setup/certificates.h"
#include "agents/machine/setup/components.h"
#include "agents/machine/state/authentication.h"
#include "agents/machine/state/control_plane.h"
#include "agents/machine/state/settings.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/guests/member_names.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;
using settings::MachineEntry;

constexpr std::chrono::minutes kMaxTrialTime{5};

// Returns the merge patch from one object to the other.
json::object patch_between(const json::object& before, const json::object& after) {
  json::object out;
  for (const auto& [key, value] : before) {
    if (!after.contains(key)) out[key] = nullptr;
  }
  for (const auto& [key, value] : after) {
    if (value == value_in(before, key)) continue;
    out[key] =
        value.is_object() ? patch_between(object_in(before, key), value.get_object()) : value;
  }
  return out;
}

}  // namespace

SettingsKeeper::SettingsKeeper(bus::Ports ports, kit::Client& client, Layout layout,
                               SettingsKeeperEdges edges)
    : ports_(ports),
      client_(client),
      layout_(std::move(layout)),
      edges_(std::move(edges)),
      informer_(ports, client, {.kind = settings::key().kind}) {
  if (is_replicated(layout_)) roster_.emplace(ports, client.subjects());
  informer_.on_progress([this] { tick(); });
  informer_.on_synced([this] { tick(); });
  informer_.start();
  tick();
}

// Commands change the files without a word to this process, so it also reads them by the clock.
void SettingsKeeper::tick() {
  using namespace std::chrono_literals;
  warn_once(reconcile());
  timer_ = ports_.clock.after(trial_ ? 250ms : 1000ms, [this] { tick(); });
}

Status SettingsKeeper::reconcile() {
  auto local = read_local_settings(layout_);
  if (!local) return local.error();
  local_ = *local;
  name_ = settings_name_of(local_.config, layout_);
  if (!local_.config.trial_settings.empty()) return judge_trial();
  trial_.reset();
  // A schedule of an earlier release defines the destination.
  if (local->schedule) {
    local->config.backup_destination = local->schedule->destination;
    if (local->config.backup_destination_name.empty())
      local->config.backup_destination_name = name_;
    if (Status s = save(*local); !s) return s;
  }
  if (waits_ || !informer_.synced() || informer_.position() < written_ ||
      ports_.clock.now() < retry_at_)
    return {};
  object_ = informer_.find("", settings::key().name);
  if (!object_) {
    create();
    return {};
  }
  json::object spec = settings::spec_of(object_);
  SettingsDifference difference = compare_settings(local_, spec);
  if (!difference.disputed.empty()) {
    json::array undecided = array_in(spec, "undecided");
    for (const std::string& key : difference.disputed) undecided.emplace_back(key);
    patch(client_, "spec", {{"undecided", std::move(undecided)}});
    return {};
  }
  // Commands wait for follows_store and chosen_settings, so the status comes first.
  if (difference.chosen.empty() && difference.outdated.empty()) {
    failed_.reset();
    if (!report(difference, settings::kCurrent)) return {};
  }
  local->agree(difference.equal, local_.values());
  local->agree(difference.undecided, local_.values());
  local->config.follows_store = true;
  if (Status s = save(*local); !s) return s;
  if (!difference.chosen.empty()) return publish(difference.chosen);
  if (!difference.outdated.empty()) return follow(difference);
  Status stored = store_secret();
  if (!waits_ && local_.config.guests) report_host_name();
  return stored;
}

Status SettingsKeeper::save(const LocalSettings& next) {
  Status s = replace_local_settings(layout_, local_, next);
  if (s) local_ = next;
  return s;
}

// ---- writes to the store ----

void SettingsKeeper::create() {
  json::object object{{"spec", spec_with(shared_values(local_.config), {kScheduleKey}, local_)}};
  make_object(object, "metadata")["name"] = settings::key().name;
  client_.create(*settings::key().kind, "", object, {}, awaited({}));
}

// Comes last, because a policy can refuse a Secret, and that must not hold up the settings.
Status SettingsKeeper::store_secret() {
  std::string path = pending_secret_file(layout_), text = read_or_empty(path);
  if (text.empty()) return {};
  auto root = edges_.as_root();
  if (!root) return root.error();
  boost::system::error_code ignored;
  json::value secret = json::parse(text, ignored);
  ObjectKey key{&schema::builtin_kind("", "secrets"), "kube-system",
                string_in(object_in(secret, "metadata"), "name")};
  auto done = awaited([path] { std::remove(path.c_str()); });
  // With the Secret's revision, the next pass would wait for the settings to reach it.
  const kit::WriteOptions options{.return_object = false};
  (*root)->merge_patch(key, text, options, [=, client = *root](const Result<Object>& patched) {
    if (patched || patched.error().code != Code::kNotFound) return done(patched);
    client->create(*key.kind, key.ns, secret, options, done);
  });
  return {};
}

void SettingsKeeper::report_host_name() {
  const std::string own = host_name();
  const std::string_view all = object_.annotation(guests::kMemberHostNames).value_or("");
  if (own.empty() || is_among(split_text(all, ','), own)) return;
  json::object metadata;
  make_object(metadata, "annotations")[guests::kMemberHostNames] =
      fmt::format("{}{}{}", all, all.empty() ? "" : ",", own);
  patch(client_, "metadata", std::move(metadata));
}

Status SettingsKeeper::publish(const SettingKeys& keys) {
  // The schedule of an earlier release is nobody's change, which `undo last` could take back.
  bool migrates = keys == SettingKeys{kScheduleKey} && local_.config.chosen_settings.empty();
  auto root = migrates ? &client_ : edges_.as_root();
  if (!root) return root.error();
  json::object spec = settings::spec_of(object_);
  // The store may write a value in another form. The machine then takes that, in the next pass.
  auto agree = [this, keys, values = local_.values()] {
    LocalSettings next = local_;
    next.agree(keys, values);
    // An edit of the file by hand isn't in force yet.
    if (local_.config.chosen_settings.empty()) edges_.reload();
    warn_once(save(next));
  };
  patch(**root, "spec", patch_between(spec, spec_with(spec, keys, local_)), agree);
  return {};
}

// The write fails if the object has changed. That makes the turn exclusive.
void SettingsKeeper::patch(kit::Client& client, const char* part, json::object fields,
                           std::function<void()> then) {
  kit::WriteOptions options{.revision = object_.revision()};
  if (std::string_view(part) == "status") options.subresource = part;
  client.merge_patch(object_.key(), json::serialize(json::object{{part, std::move(fields)}}),
                     options, awaited(std::move(then)));
}

kit::Client::Done<Object> SettingsKeeper::awaited(std::function<void()> then) {
  waits_ = true;
  return lifetime_.bind([this, then = std::move(then)](const Result<Object>& answer) {
    constexpr std::chrono::seconds kPause{5};
    waits_ = false;
    if (!answer) {
      // The event of the other write starts the next pass.
      if (answer.error().code == Code::kConflict || answer.error().code == Code::kAlreadyExists)
        return;
      retry_at_ = ports_.clock.now() + kPause;
      return warn_once(answer.error());
    }
    if (then) then();
    // A write that has changed nothing must not be repeated at once.
    if (*answer && std::exchange(written_, answer->revision()) != answer->revision()) tick();
  });
}

void SettingsKeeper::warn_once(const Status& status) {
  if (!status && std::exchange(warning_, status.error().message) != status.error().message)
    ports_.log.warn("settings: " + warning_);
}

bool SettingsKeeper::report(const SettingsDifference& difference, const char* state,
                            const std::string& message) {
  constexpr size_t kMaxValueBytes = 200, kMaxMessageBytes = 1000;
  MachineEntry own{.name = name_,
                   .state = state,
                   .generation = object_.generation(),
                   .message = clipped_to_bytes(printable(message), kMaxMessageBytes),
                   .backup_destination = local_.config.backup_destination_name};
  const SettingValues values = local_.values();
  for (const SettingKeys* keys : {&difference.outdated, &difference.undecided}) {
    for (const std::string& key : *keys)
      own.in_force[key] = clipped_to_bytes(json::serialize(value_in(values, key)), kMaxValueBytes);
  }
  const std::vector<MachineEntry> before = settings::machines_of(object_);
  // The store takes the first entry, and keeps the stored ones of the other names.
  json::array machines;
  machines.push_back(own.to_json());
  for (const MachineEntry& one : before) {
    if (one.name != name_ && is_present(one.name)) machines.push_back(one.to_json());
  }
  if (machines.size() == before.size() && std::ranges::count(before, own) > 0) return true;
  patch(client_, "status", {{"machines", std::move(machines)}});
  return false;
}

// Whether another machine is still part of the control plane.
bool SettingsKeeper::is_present(const std::string& machine) const {
  if (!roster_) return is_replicated(layout_);
  const MemberStatus* leader = roster_->leader();
  return leader == nullptr || leader->find(machine) != nullptr || !roster_->is_silent(machine);
}

// ---- following ----

// A machine loses its turn if it dies, or can't even return to its former settings.
bool SettingsKeeper::has_turn() {
  constexpr std::chrono::seconds kSilence{10};
  std::string holders;
  bool responds = false;
  for (const MachineEntry& one : settings::machines_of(object_)) {
    if (one.state != settings::kApplying || !roster_) continue;
    if (one.name == name_) return true;
    holders += fmt::format("{}@{} ", one.name, one.generation);
    responds |= !roster_->is_silent(one.name);
  }
  bus::Instant now = ports_.clock.now();
  if (std::exchange(holders_, holders) != holders) holders_since_ = holder_seen_ = now;
  if (responds) holder_seen_ = now;
  return holders.empty() || now - holder_seen_ > kSilence ||
         now - holders_since_ > 2 * kMaxTrialTime;
}

Status SettingsKeeper::follow(const SettingsDifference& difference) {
  LocalSettings next = local_;
  next.take(difference.outdated, difference.wanted);
  Status possible = difference.valid;
  if (possible) possible = check_changed_settings(layout_, local_.config, next.config);
  if (possible && failed_ == next.values()) possible = Error(Code::kUnavailable, failure_);
  if (!possible) {
    report(difference, settings::kRefused, possible.error().message);
    return {};
  }
  if (!has_turn() || !report(difference, settings::kApplying)) return {};
  ports_.log.info(fmt::format("settings: applying {}", fmt::join(difference.outdated, ", ")));
  next.config.trial_settings = difference.outdated;
  trial_.emplace(components_of(local_.config, layout_), components_of(next.config, layout_),
                 read_children(layout_.status()), ports_.clock.now());
  store_answers_ = false;
  Status started = put_in_force(next);
  // With a full disk, for example, it must not keep the turn.
  if (!started && started.error().code != Code::kConflict) {
    failed_ = next.values();
    failure_ = started.error().message;
  }
  return started;
}

Status SettingsKeeper::put_in_force(const LocalSettings& next) {
  if (next.config.api_names != local_.config.api_names) {
    if (Status s = renew_certificates(next.config, layout_, ports_.clock.wall_seconds()); !s)
      return s;
  }
  Status s = save(next);
  if (s) edges_.reload();
  return s;
}

// The way back needs no store, because the new settings may be what keeps it from starting.
Status SettingsKeeper::judge_trial() {
  const SettingKeys keys = local_.config.trial_settings;
  LocalSettings passed = local_;
  passed.config.trial_settings.clear();
  LocalSettings former = passed;
  former.take(keys, local_.agreed());
  if (!trial_) {  // an earlier process began it
    trial_.emplace(components_of(former.config, layout_), components_of(local_.config, layout_),
                   std::vector<ChildState>(), ports_.clock.now());
    edges_.reload();
  }
  RestartWatch::Outcome outcome =
      trial_->check(read_children(layout_.status()), ports_.clock.now());
  if (outcome.failed.empty() && ports_.clock.now() - trial_->began() > kMaxTrialTime)
    outcome.failed = "store";
  if (!outcome.failed.empty()) {
    std::vector<std::string> log = read_lines(layout_.logs() + "/" + outcome.failed + ".log");
    failed_ = local_.values();
    failure_ = fmt::format("{} doesn't start: {}", outcome.failed, log.empty() ? "" : log.back());
    ports_.log.error("settings: returning to the former ones, because " + failure_);
    return put_in_force(former);
  }
  // The next machine may stop its member only when this one has joined the others again.
  const MemberStatus* member = roster_ ? roster_->member(name_) : nullptr;
  if (!outcome.stable || (roster_ && (member == nullptr || member->leader.empty()))) {
    store_answers_ = false;
  } else if (store_answers_) {
    passed.agree(keys, local_.values());
    return save(passed);
  } else if (!waits_) {
    client_.get(settings::key(), awaited([this] { store_answers_ = true; }));
  }
  return {};
}

}  // namespace kubus::machine

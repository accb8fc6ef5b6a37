#include "agents/kubelet/storage/backups/hook_runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <chrono>
#include <span>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

constexpr size_t kMaxOutputBytes = 2000;

bool uses_any_claim(const Object& pod, const std::vector<std::string>& claims) {
  return std::ranges::any_of(storage::claims_of(pod), [&](const storage::PodClaim& used) {
    return std::ranges::count(claims, used.name) > 0;
  });
}

bool has_database_server(const backups::Hooks& hooks) {
  return hooks.database != backups::Database::kNone && hooks.database != backups::Database::kSqlite;
}

bool has_commands(const backups::Hooks& hooks) {
  return !hooks.before.empty() || !hooks.after.empty() || has_database_server(hooks);
}

// Fails once each of the Pod's claims among `saved` is known to lack its database.
Status check_database_found(const Object& pod, backups::Database database,
                            const std::set<std::string>& lacking, std::vector<std::string> saved) {
  std::erase_if(saved, [&](const std::string& claim) { return lacking.contains(claim); });
  if (uses_any_claim(pod, saved)) return {};
  return Error(Code::kInvalid,
               fmt::format("no local claim of Pod {} has a {} database; check its mounts and "
                           "backup.kubus.io/exclude",
                           pod.name(), backups::name_of(database)));
}

HookRunner::Failure hook_failure(std::string_view hook, std::string_view pod,
                                 std::string_view reason) {
  return {fmt::format("the command \"{}\" of Pod {} {}", hook, pod, reason)};
}

std::optional<HookRunner::Failure> outcome_of_hook(std::string_view hook, std::string_view pod,
                                                   int64_t timeout_seconds,
                                                   const Result<ExecResult>& result) {
  if (!result && result.error().code == Code::kTimeout) {
    return hook_failure(
        hook, pod, "didn't end within " + duration_text(std::chrono::seconds(timeout_seconds)));
  }
  if (!result) return hook_failure(hook, pod, "can't run: " + result.error().message);
  if (result->exit_code == 0) return std::nullopt;
  auto out = hook_failure(hook, pod, fmt::format("ended with exit code {}", result->exit_code));
  for (const std::string* text : {&result->out, &result->err})
    out.output += text->substr(text->size() - std::min(text->size(), kMaxOutputBytes));
  return out;
}

// No failure hides that of a command after the backup, since its Pod may still be frozen.
std::optional<HookRunner::Failure> both_failures(std::optional<HookRunner::Failure> first,
                                                 std::optional<HookRunner::Failure> second) {
  if (!first || !second) return first ? first : second;
  first->reason += "; " + second->reason;
  if (first->output.empty()) first->output = std::move(second->output);
  return first;
}

}  // namespace

std::vector<Object> NodePods::users_of(const std::string& ns,
                                       const std::vector<std::string>& claims) const {
  std::vector<Object> out = all();
  std::erase_if(out, [&](const Object& pod) {
    return pod.ns() != ns || pods::is_finished(pod) || !uses_any_claim(pod, claims);
  });
  return out;
}

std::vector<std::string> NodePods::containers_with(const std::string& ns,
                                                   const std::string& claim) const {
  std::vector<std::string> out;
  for (const Object& pod : users_of(ns, {claim})) {
    const auto* spec = pod.as<core::v1::Pod>()->spec();
    for (const auto* list : {spec->containers(), spec->init_containers()}) {
      for (const auto* container : Elements(list))
        out.push_back(running(std::string(pod.uid()), string_of(container->name())));
    }
  }
  std::erase(out, "");
  return out;
}

HookRunner::HookRunner(bus::Ports ports, Runtime& runtime, const NodePods& pods,
                       SpareBytes spare_bytes, const std::string& state_dir)
    : ports_(ports),
      runtime_(runtime),
      pods_(pods),
      spare_bytes_(std::move(spare_bytes)),
      state_dir_(state_dir),
      file_(state_dir + "/backup-hooks.json") {
  load();
  retry_later();
}

void HookRunner::begin(const backups::Job& job, SurveyedClaims surveyed, Done done) {
  busy_ = true;
  ns_ = job.ns;
  claims_ = job.claims;
  surveyed_ = std::move(surveyed);
  detection_failures_.clear();
  owed_before_ = owed_.size();
  for (const Object& pod : pods_.users_of(ns_, claims_)) {
    auto hooks = backups::hooks_of(pod);
    if (!hooks) return done(Failure{hooks.error().message});
    held_.push_back({pod, *hooks});
    if (hooks->allows_detection) hold_detected(pod, *hooks);
  }
  int64_t pods = std::ranges::count_if(held_, has_commands, &Held::hooks);
  int64_t share = std::max<int64_t>(1, job.limit_seconds / std::max<int64_t>(1, pods));
  for (Held& held : held_) {
    held.shortened = job.limit_seconds > 0 && held.hooks.timeout_seconds > share;
    if (held.shortened) held.hooks.timeout_seconds = share;
  }
  run_before(0, std::move(done));
}

void HookRunner::hold_detected(const Object& pod, const backups::Hooks& own) {
  for (const storage::PodClaim& used : storage::claims_of(pod)) {
    for (backups::Database database : value_or_empty(surveyed_, used.name).servers) {
      held_.push_back({.pod = pod,
                       .hooks = backups::hooks_for_detected(pod, own, database, used.volume),
                       .detected_in = used.name});
    }
  }
}

// Any of a claim's Pods may run its detected server, so they are tried in turn.
bool HookRunner::needs_commands(const Held& held) const {
  return has_commands(held.hooks) && std::ranges::none_of(held_, [&](const Held& other) {
           return other.has_copied && other.detected_in == held.detected_in &&
                  other.hooks.database == held.hooks.database;
         });
}

CopyPlaces HookRunner::places_of(const Held& held) const {
  CopyPlaces out{{}, spare_bytes_(state_dir_)};
  for (const storage::PodClaim& used : storage::claims_of(held.pod)) {
    const SurveyedClaim claim = value_or_empty(surveyed_, used.name);
    // In the pool, the claim's quota is the limit.
    const bool has_limit = !claim.directory.empty() && !claim.has_snapshot;
    const int64_t spare = has_limit ? spare_bytes_(claim.directory) : INT64_MAX;
    for (const backups::ClaimMount& mount : held.hooks.claim_mounts) {
      if (mount.volume == used.volume)
        out.claims.push_back({mount.path, spare, claim.has_snapshot});
    }
  }
  return out;
}

void HookRunner::run_before(size_t index, Done done) {
  while (index < held_.size() && !needs_commands(held_[index])) ++index;
  if (index == held_.size()) {
    holds_ = true;
    return done({});
  }
  Held& held = held_[index];
  auto obstacle = prepare(held);
  if (obstacle || held.hooks.before.empty())
    return on_before_ended(index, obstacle, std::move(done));
  runtime_.exec(
      held.container_id, held.hooks.before, held.hooks.timeout_seconds,
      lifetime_.bind([this, index, name = std::string(held.pod.name()),
                      seconds = held.hooks.timeout_seconds,
                      done = std::move(done)](const Result<ExecResult>& result) {
        bool is_ours = has_database_server(held_[index].hooks);
        auto failure = outcome_of_hook(is_ours ? "database" : "before", name, seconds, result);
        if (is_ours && result && result->exit_code == kExplainedFailure) {
          failure->reason = fmt::format("the database of Pod {} can't be copied: {}", name,
                                        trimmed(result->out.substr(0, kMaxOutputBytes)));
          failure->output.erase(0, result->out.size());
        }
        if (failure && held_[index].shortened && !result && result.error().code == Code::kTimeout)
          failure->reason += ", its share of --claim-timeout";
        on_before_ended(index, failure, done);
      }));
}

std::optional<HookRunner::Failure> HookRunner::prepare(Held& held) {
  const backups::Hooks& hooks = held.hooks;
  std::string uid(held.pod.uid()), name(held.pod.name());
  held.container_id = pods_.running(uid, hooks.container);
  if (held.container_id.empty()) {
    return Failure{fmt::format("the commands of Pod {} need its container {}, which isn't running",
                               name, hooks.container)};
  }
  if (std::ranges::count(std::span(owed_).first(owed_before_), uid, &Owed::uid) > 0)
    return hook_failure("after", name, "hasn't run for an earlier backup yet");
  if (has_database_server(hooks)) {
    held.copy_name = ports_.random.uuid();
    add_database_commands(held.copy_name, places_of(held), &held.hooks);
  }
  if (hooks.after.empty()) return std::nullopt;
  owed_.push_back({.uid = uid,
                   .pod = name,
                   .container = hooks.container,
                   .command = hooks.after,
                   .timeout_seconds = hooks.timeout_seconds,
                   .is_optional = !held.detected_in.empty()});
  Status saved = save();
  if (saved) return std::nullopt;
  owed_.pop_back();
  return Failure{saved.error().message};
}

void HookRunner::on_before_ended(size_t index, std::optional<Failure> failure, Done done) {
  Held& held = held_[index];
  if (held.detected_in.empty()) {
    if (failure) return done(failure);
  } else if (failure) {
    detection_failures_[held.detected_in] = failure->reason;
  } else {
    held.has_copied = true;
  }
  run_before(index + 1, std::move(done));
}

std::optional<ClaimHooks> HookRunner::hooks_of_claim(const std::string& ns,
                                                     const std::string& claim) const {
  if (!holds_ || ns != ns_ || std::ranges::count(claims_, claim) == 0) return std::nullopt;
  ClaimHooks out;
  out.detects = value_or_empty(surveyed_, claim).detects;
  out.detection_failure = value_or_empty(detection_failures_, claim);
  for (const Held& held : held_) {
    if (!uses_any_claim(held.pod, {claim})) continue;
    const backups::Hooks& hooks = held.hooks;
    if (!held.copy_name.empty()) out.copy_names[held.copy_name] = hooks.database;
    if (!held.detected_in.empty()) continue;
    out.excluded.insert(out.excluded.end(), hooks.excluded.begin(), hooks.excluded.end());
    out.has_sqlite |= hooks.database == backups::Database::kSqlite;
    out.has_command |= hooks.database == backups::Database::kNone && !hooks.before.empty();
  }
  return out;
}

Status HookRunner::note_databases(const std::string& claim, const FoundDatabases& found) {
  for (Held& held : held_) {
    const backups::Database database = held.hooks.database;
    if (database == backups::Database::kNone || found.kinds.contains(database)) continue;
    if (!held.detected_in.empty()) continue;
    held.lacking.insert(claim);
    if (Status s = check_database_found(held.pod, database, held.lacking, claims_); !s) return s;
  }
  return {};
}

void HookRunner::finish(std::optional<Failure> failure, Done done) {
  if (holds_) failure = both_failures(std::move(failure), disturbance());
  // This also fails the claims that were saved before the last one.
  for (const Held& held : held_) {
    Status found = check_database_found(held.pod, held.hooks.database, held.lacking, claims_);
    if (!found && !failure) failure = Failure{found.error().message};
  }
  holds_ = false;
  run_after(owed_.size(), std::move(failure), std::move(done));
}

// A container that starts during a backup writes without the command before it.
std::optional<HookRunner::Failure> HookRunner::disturbance() const {
  std::map<std::string, std::string> before;  // containers, by the Pod's uid
  for (const Held& held : held_) {
    if (!has_commands(held.hooks) || !held.detected_in.empty()) continue;
    std::string uid(held.pod.uid());
    before[uid] = held.container_id;
    if (pods_.running(uid, held.hooks.container) != held.container_id)
      return Failure{fmt::format("the container {} of Pod {} ended during the backup",
                                 held.hooks.container, held.pod.name())};
  }
  for (const Object& pod : pods_.users_of(ns_, claims_)) {
    auto hooks = backups::hooks_of(pod);
    if (!before.contains(std::string(pod.uid())) && (!hooks || has_commands(*hooks)))
      return Failure{
          fmt::format("Pod {} started during the backup, without its commands", pod.name())};
  }
  return std::nullopt;
}

void HookRunner::run_after(size_t left, std::optional<Failure> failure, Done done) {
  constexpr int kMaxErrors = 3;
  if (left == 0) {
    busy_ = false;
    held_.clear();
    retry_later();
    return done(failure);
  }
  size_t index = left - 1;
  const Owed& owed = owed_[index];
  std::string id = pods_.running(owed.uid, owed.container);
  if (id.empty()) {
    if (!failure && index >= owed_before_ && !owed.is_optional)
      failure = hook_failure("after", owed.pod, "can't run: its container isn't running");
    auto may_run = [&](const Object& pod) {
      return pod.uid() == owed.uid && !pods::is_finished(pod);
    };
    if (std::ranges::none_of(pods_.all(), may_run)) drop_owed(index);
    return run_after(index, std::move(failure), std::move(done));
  }
  auto on_result = lifetime_.bind(
      [this, index, failure, done = std::move(done)](const Result<ExecResult>& result) {
        Owed& ran = owed_[index];
        auto own = outcome_of_hook("after", ran.pod, ran.timeout_seconds, result);
        if (own) ports_.log.warn("backup: " + own->reason);
        if (ran.is_optional) own.reset();
        // After other errors it may not have started.
        if (result || result.error().code == Code::kTimeout ||
            (result.error().code != Code::kUnavailable && ++ran.errors >= kMaxErrors))
          drop_owed(index);
        run_after(index, index < owed_before_ ? failure : both_failures(failure, own), done);
      });
  runtime_.exec(id, owed.command, owed.timeout_seconds, std::move(on_result));
}

void HookRunner::drop_owed(size_t index) {
  owed_.erase(owed_.begin() + static_cast<std::ptrdiff_t>(index));
  if (Status s = save(); !s) ports_.log.warn("backup: " + s.error().message);
}

void HookRunner::retry_later() {
  if (owed_.empty()) return;
  retry_ = ports_.clock.after(std::chrono::seconds(1), [this] {
    if (busy_) return;
    if (!pods_.has_listed()) return retry_later();
    busy_ = true;
    owed_before_ = owed_.size();
    run_after(owed_.size(), std::nullopt, [](const std::optional<Failure>&) {});
  });
}

void HookRunner::load() {
  boost::system::error_code ignored;
  boost::json::value file = boost::json::parse(read_or_empty(file_), ignored);
  for (const boost::json::value& entry : array_in(file, "after")) {
    Owed owed{string_in(entry, "uid"),
              string_in(entry, "pod"),
              string_in(entry, "container"),
              {},
              number_in(entry, "timeoutSeconds")};
    for (const boost::json::value& word : array_in(entry, "command")) {
      if (word.is_string()) owed.command.emplace_back(word.get_string());
    }
    if (!owed.command.empty()) owed_.push_back(std::move(owed));
  }
}

Status HookRunner::save() const {
  boost::json::array all;
  for (const Owed& owed : owed_) {
    all.push_back(boost::json::object{
        {"uid", owed.uid},
        {"pod", owed.pod},
        {"container", owed.container},
        {"command", boost::json::array(owed.command.begin(), owed.command.end())},
        {"timeoutSeconds", owed.timeout_seconds}});
  }
  boost::json::object file;
  file["after"] = std::move(all);
  return write_file(file_, boost::json::serialize(file), kSecretMode);
}

}  // namespace kubus::kubelet

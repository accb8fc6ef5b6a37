#include "services/controllers/guards/state.h"

#include <algorithm>
#include <array>

#include "schemas/guards/v1/guards_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/guards/guards.h"
#include "services/controllers/values.h"
#include "services/history/inquiry/people.h"

namespace kubus::controllers::guard {
namespace {

// In the order of the enumerations.
constexpr std::array kStateNames{guards::kPending, guards::kWatching, guards::kReverting,
                                 guards::kKept,    guards::kReverted, guards::kFailed};
constexpr std::array kReasonNames{"",          "Problem",    "NotConfirmed", "NoProblem",
                                  "Confirmed", "NoChange",   "Deleted",      "OtherCause",
                                  "Unproven",  "Superseded", "Forbidden",    "Error"};
constexpr std::array kWaitNames{"Nothing", "Time",      "Verdict", "Confirmation",
                                "Login",   "Successor", "Decision"};
constexpr std::array<std::string_view, 5> kRecoveryNames{"", guards::kChecking, "Repaired",
                                                         "StillFailing", "Unproven"};

// An unknown name is the first value.
template <class Enum>
Enum value_named(const auto& names, const flatbuffers::String* name) {
  auto found = std::ranges::find(names, text_of(name));
  return found == names.end() ? Enum() : static_cast<Enum>(found - names.begin());
}

Revision revision_from(flatbuffers::Optional<int64_t> number) {
  return Revision(static_cast<uint64_t>(number.value_or(0)));
}

Entry entry_from(const guards::v1::GuardedObject* one) {
  return {string_of(one->name()), revision_from(one->revision()), string_of(one->note())};
}

std::vector<Entry> entries_from(const auto* list) {
  std::vector<Entry> out;
  for (const auto* one : Elements(list)) out.push_back(entry_from(one));
  return out;
}

// Release 0.3.0 stores these facts only in sentences, so they must not change here.
void read_former_message(GuardStatus* status) {
  static constexpr std::string_view kLogin = "it can't revert until its writer logs in",
                                    kTakeover = " has taken over, and it waits for the result",
                                    kData = "it holds data",
                                    kPartial = "it reverted the changes in part";
  const std::string_view message = status->message, prefix = "guard/";
  if (message.starts_with(kLogin)) status->waits_for = Wait::kLogin;
  if (message.ends_with(kTakeover)) {
    status->waits_for = Wait::kSuccessor;
    if (message.starts_with(prefix))
      status->successor = message.substr(prefix.size(), message.find(' ') - prefix.size());
  }
  auto is_claim = [](const Entry& one) {
    return one.note == kData && one.name.starts_with("persistentvolumeclaim/");
  };
  status->partial = message.starts_with(kPartial);
  status->only_claims_left = status->partial && std::ranges::all_of(status->left, is_claim);
}

GuardStatus status_from(const guards::v1::GuardStatus& stored) {
  GuardStatus out{.state = value_named<State>(kStateNames, stored.state()),
                  .reason = value_named<Reason>(kReasonNames, stored.reason()),
                  .waits_for = value_named<Wait>(kWaitNames, stored.waits_for()),
                  .successor = string_of(stored.successor()),
                  .rule = string_of(stored.rule()),
                  .message = string_of(stored.message()),
                  .end_time = stored.end_time().value_or(0),
                  .partial = stored.partial().value_or(false),
                  .only_claims_left = stored.only_claims_left().value_or(false),
                  .watched = entries_from(stored.watched()),
                  .restarted = entries_from(stored.restarted()),
                  .left = entries_from(stored.left()),
                  .held = entries_from(stored.held()),
                  .sound_rules = strings_of(stored.sound_rules()),
                  .recovery = value_named<Recovery>(kRecoveryNames, stored.recovery())};
  if (stored.problem() != nullptr) out.problem = entry_from(stored.problem());
  if (stored.waits_for() == nullptr) read_former_message(&out);
  return out;
}

// These return null for what isn't set, which removes the field.
boost::json::value field_of(std::string_view text) {
  return text.empty() ? boost::json::value() : boost::json::value(text);
}

boost::json::value field_of(const Entry& entry) {
  boost::json::object out{
      {"name", field_of(entry.name)}, {"revision", nullptr}, {"note", field_of(entry.note)}};
  if (entry.revision) out["revision"] = entry.revision.value();
  return out;
}

template <class T>
boost::json::value field_of(const std::vector<T>& list) {
  boost::json::array out;
  for (const T& one : list) out.push_back(field_of(one));
  if (out.empty()) return {};
  return out;
}

bool may_follow(State last, State next) {
  if (last >= State::kKept) return last == State::kReverted && next == last;
  return next >= last;
}

bool fits(State state, Reason reason) {
  const bool reverts = reason == Reason::kProblem || reason == Reason::kNotConfirmed;
  const bool keeps = reason >= Reason::kNoProblem && reason <= Reason::kDeleted;
  if (state == State::kReverting || state == State::kReverted) return reverts;
  if (state == State::kFailed) return reason != Reason::kNone && !keeps;
  return keeps == (state == State::kKept);
}

}  // namespace

void add_entry(Entry entry, std::vector<Entry>* list) {
  if (list->size() < kMaxListed && std::ranges::count(*list, entry) == 0)
    list->push_back(std::move(entry));
}

void GuardStatus::wait_for(Wait what, std::string text) {
  waits_for = what;
  message = std::move(text);
  successor.clear();
}

void GuardStatus::enter(State next, Reason why, std::string text, int64_t now) {
  wait_for(Wait::kNothing, std::move(text));
  state = next;
  reason = why;
  held.clear();
  if (!has_ended()) end_time = 0;
  if (has_ended() && end_time == 0) end_time = now;
}

std::vector<uint64_t> Guard::revisions() const {
  if (release) return release->revisions;
  std::vector<uint64_t> out;
  for (uint64_t at = first.value(); first && at <= last.value(); ++at) out.push_back(at);
  return out;
}

bool Guard::covers(Revision revision) const {
  return revision >= first && revision <= last &&
         (!release || std::ranges::binary_search(release->revisions, revision.value()));
}

Entry Guard::entry_for(const ObjectKey& other, Revision revision, std::string note) const {
  Entry out{"", revision, std::move(note)};
  if (other.ns == key.ns && other.kind->owns_name() && !other.kind->confidential &&
      other.kind->group != "rbac.authorization.k8s.io")
    out.name = inquiry::typed_name(*other.kind, other.name);
  return out;
}

Guard read_guard(const Object& object) {
  Guard out{.object = object,
            .key = object.key(),
            .created = object.meta().creation_timestamp().value_or(0),
            .deleted = object.terminating()};
  const auto* whole = object.as<guards::v1::Guard>();
  const auto* status = whole->status();
  if (whole->spec() == nullptr || status == nullptr) return out;
  out.watch_seconds = whole->spec()->watch_seconds().value_or(0);
  out.job_wait_seconds = whole->spec()->job_wait_seconds();
  out.canary = whole->spec()->canary().value_or(false);
  if (const auto* writer = status->writer())
    out.writer = {string_of(writer->name()), writer->actor().value_or(false)};
  out.first = revision_from(status->first_revision());
  out.last = revision_from(status->last_revision());
  out.watch_until = status->watch_until().value_or(0);
  out.confirmed = status->confirm_time().has_value();
  if (!out.confirmed) out.confirm_by = status->confirm_by().value_or(0);
  out.status = status_from(*status);
  out.release = guards::release_of(object);
  return out;
}

boost::json::object patch_of(const GuardStatus& status) {
  boost::json::object out{{"state", kStateNames.at(static_cast<size_t>(status.state))},
                          {"reason", field_of(kReasonNames.at(static_cast<size_t>(status.reason)))},
                          {"waitsFor", kWaitNames.at(static_cast<size_t>(status.waits_for))},
                          {"successor", field_of(status.successor)},
                          {"rule", field_of(status.rule)},
                          {"message", field_of(status.message)},
                          {"problem", nullptr},
                          {"watched", field_of(status.watched)},
                          {"restarted", field_of(status.restarted)},
                          {"left", field_of(status.left)},
                          {"held", field_of(status.held)},
                          {"soundRules", field_of(status.sound_rules)}};
  if (status.problem) out["problem"] = field_of(*status.problem);
  if (status.has_ended()) out["endTime"] = time_text(status.end_time);
  if (status.recovery != Recovery::kNotChecked)
    out["recovery"] = kRecoveryNames.at(static_cast<size_t>(status.recovery));
  if (status.partial) {
    out["partial"] = true;
    out["onlyClaimsLeft"] = status.only_claims_left;
  }
  return {{"status", std::move(out)}};
}

bool is_valid_step(bus::Log& log, const GuardStatus& last, const GuardStatus& next) {
  const bool ends_revert = last.state == State::kReverting && next.state == State::kKept;
  return KUBUS_HOLDS(log, may_follow(last.state, next.state)) &&
         KUBUS_HOLDS(log, !ends_revert || next.reason != Reason::kNoProblem) &&
         KUBUS_HOLDS(log, fits(next.state, next.reason)) &&
         KUBUS_HOLDS(log, next.reason != Reason::kProblem || next.problem) &&
         KUBUS_HOLDS(log, next.reason != Reason::kNoProblem || !next.problem) &&
         KUBUS_HOLDS(log, next.has_ended() == (next.end_time != 0)) &&
         KUBUS_HOLDS(log, !next.has_ended() || next.waits_for == Wait::kNothing) &&
         KUBUS_HOLDS(log, next.successor.empty() || next.waits_for == Wait::kSuccessor) &&
         KUBUS_HOLDS(log,
                     next.recovery == Recovery::kNotChecked || next.state == State::kReverted) &&
         KUBUS_HOLDS(log, next.held.empty() || next.state == State::kWatching) &&
         KUBUS_HOLDS(log, next.waits_for != Wait::kDecision || !next.held.empty());
}

}  // namespace kubus::controllers::guard

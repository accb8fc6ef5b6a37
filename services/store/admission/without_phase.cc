#include "services/store/admission/without_phase.h"

#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/patch/patch.h"
#include "services/store/admission/review_chain.h"
#include "services/store/operation/input.h"
#include "services/store/operation/kind_form.h"

namespace kubus::store {
namespace {

constexpr size_t kMaxSubscribedChanges = 512;

Target subscribed_target(const Scope& s, const Draft& draft) {
  if (s.subresource == "eviction") return {*draft.kind, draft.ns, "", "DELETE", draft.name};
  std::string_view operation = draft.before ? "UPDATE" : "CREATE";
  if (s.op.verb() == wire::Verb::Delete || s.op.verb() == wire::Verb::DeleteCollection)
    operation = "DELETE";
  return {*draft.kind, draft.ns, s.subresource, operation, draft.name};
}

PhaseProgress::Basis subscribed_basis(const Scope& s, const Draft& draft) {
  std::string place = std::to_string(draft.kind->number).append("/").append(draft.ns);
  return basis_of(s, subscribed_target(s, draft), draft.before.revision, std::move(place));
}

// Returns the answers about the operation's next change; null if that is another one by now.
const PhaseProgress* known_answers(const Scope& s, const Draft& draft) {
  if (s.admission == nullptr || !s.admission->has_begun()) return nullptr;
  return s.admission->begun(Phase::kNone, std::to_string(s.admission->changes_of_operation),
                            subscribed_basis(s, draft));
}

Result<Candidate> candidate_of(const Target& target, const Draft& draft) {
  Candidate c{target.operation, draft.kind, std::string(target.ns), std::string(target.name),
              std::string(target.subresource)};
  if (draft.kind->confidential) {
    auto now = shown_to_subscribers(*draft.kind, draft.now);
    auto old = shown_to_subscribers(*draft.kind, draft.old);
    if (!now || !old) return now ? old.error() : now.error();
    c.object = *std::move(now);
    c.old = *std::move(old);
  } else {
    ByteView old = draft.before.bytes.view();
    c.object = draft.bytes;
    c.old.assign(old.begin(), old.end());
    c.patchable = c.operation != "DELETE" && (c.subresource.empty() || c.subresource == "status");
  }
  if (c.operation == "DELETE") c.object.clear();
  return c;
}

Status heed_answers(const Scope& s, const PhaseProgress& progress) {
  Status verdict;
  size_t most_warnings = s.out->warnings.size() + Asker::kMaxWarnings;
  for (const auto& [subscriber, answer] : progress.answers) {
    for (const std::string& warning : answer->warnings) {
      if (s.out->warnings.size() < most_warnings) s.out->warnings.push_back(warning);
    }
    if (verdict && answer->denial) verdict = *answer->denial;
  }
  return verdict;
}

}  // namespace

Step ask_subscribers(Scope& s, Draft* draft) {
  if (s.admission == nullptr) return {};
  const PhaseProgress* known = known_answers(s, *draft);
  size_t change = s.admission->changes_of_operation++;
  Target target = subscribed_target(s, *draft);
  std::vector<const Subscriber*> asked = s.admission->catalog().subscribers().of(target);
  if (known == nullptr && asked.empty()) return {};
  if (++s.admission->subscribed_changes_of_run > kMaxSubscribedChanges)
    return Error(Code::kTooLarge, "a request may change up to 512 objects that need admission");
  if (known != nullptr) return heed_answers(s, *known);
  Result<Candidate> candidate = candidate_of(target, *draft);
  if (!candidate) return candidate.error();
  s.admission->add_question(
      {change, subscribed_basis(s, *draft), *std::move(candidate), std::move(asked)});
  return {};
}

bool has_subscribers_patches(const Scope& s, const Draft& draft) {
  const PhaseProgress* known = known_answers(s, draft);
  auto patches = [](const auto& entry) { return !entry.second->patch.empty(); };
  return known != nullptr && std::ranges::any_of(known->answers, patches);
}

Status apply_subscribers_patches(Scope& s, Draft* draft) {
  json::object identity(object_in(draft->now, "metadata"));
  for (const auto& [subscriber, answer] : known_answers(s, *draft)->answers) {
    if (answer->patch.empty()) continue;
    auto bad = [&title = subscriber](const Error& why) {
      return Error(Code::kInternal, title + " answered with a bad patch: " + why.message);
    };
    auto before = canonical(s, *draft->kind, draft->now, nullptr);
    if (!before) return before.error();
    auto operations = codec::parse_json(answer->patch, nullptr, s.memory);
    if (!operations) return bad(operations.error());
    if (Status st = patch::json_patch(draft->now, *operations); !st) return bad(st.error());
    auto now = canonical(s, *draft->kind, draft->now, nullptr);
    if (!now) return bad(now.error());
    keep_identity(identity, &*now);
    if (auto paths = mutated_paths(type_of(s, *draft->kind), *before, *now); !paths.empty())
      draft->mutations.push_back({subscriber, paths});
    draft->now = *std::move(now);
  }
  return {};
}

}  // namespace kubus::store

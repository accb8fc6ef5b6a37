#include "cli/guards/confirming.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <ratio>

#include "bus/kit/requests.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/explanation/explanation.h"
#include "services/history/undo/request.h"
#include "services/history/verdict/watched.h"

namespace kubus::cli {
namespace {

boost::json::value status_of_guard(const Object& guard) {
  return codec::part_to_value(guard.kind(), guard.bytes(), "status");
}

// Returns 0 if its command has changed nothing.
uint64_t first_guarded_revision(const Object& guard) {
  return static_cast<uint64_t>(number_in(status_of_guard(guard), "firstRevision"));
}

std::string confirmation_text(const ObjectKey& guard, std::string_view changes, int64_t seconds) {
  const std::string name = explanation::name_in(guard, "default");
  return fmt::format("{} reverts {} unless you confirm them within {}:\n  kubus confirm {}", name,
                     changes, duration_text(std::chrono::seconds(std::max<int64_t>(seconds, 0))),
                     name.substr(name.find('/') + 1));
}

}  // namespace

bool guards_any_of(Session& session, const Object& guard, const std::vector<ApplyStep>& steps) {
  const uint64_t first = first_guarded_revision(guard);
  if (first == 0) return false;
  auto changes = undo::changes_with(session, first, undo::UndoScope::kRequest);
  auto is_applied = [&](const kit::EventView& change) {
    return std::ranges::count(steps, verdict::key_of_change(change),
                              [](const ApplyStep& step) { return step.manifest.key; }) > 0;
  };
  return changes && std::ranges::any_of(*changes, is_applied);
}

std::string ask_for_confirmation(Session& session, const ObjectKey& own, int64_t seconds,
                                 const std::vector<Object>& nearby,
                                 const std::vector<ApplyStep>& steps) {
  std::vector<std::string> texts;
  bool changed_nothing = false;
  for (const Object& guard : nearby) {
    if (guard.key() == own) {
      changed_nothing = first_guarded_revision(guard) == 0;
    } else if (awaits_confirmation(guard) && guards_any_of(session, guard, steps)) {
      const boost::json::value status = status_of_guard(guard);
      const int64_t deadline = codec::parse_time(text_in(status, "confirmBy")).value_or(0);
      texts.push_back(confirmation_text(guard.key(), "an earlier command's changes",
                                        deadline - 1 - session.now_ns() / std::nano::den));
    }
  }
  if (changed_nothing && !texts.empty()) {
    // If this fails, the empty Guard ends at its deadline, and has nothing to revert.
    (void)send_confirmation(session, own, false);
  } else {
    texts.push_back(confirmation_text(own, "the changes", seconds));
  }
  return fmt::format("{}", fmt::join(texts, "\n"));
}

bool awaits_confirmation(const Object& guard) {
  const boost::json::value status = status_of_guard(guard);
  return !guards::has_ended(text_in(status, "state")) && !text_in(status, "confirmBy").empty() &&
         text_in(status, "confirmTime").empty();
}

Status send_confirmation(Session& session, const ObjectKey& guard, bool dry_run) {
  // The store judges only a new value.
  boost::json::object patch;
  make_object(make_object(patch, "metadata"), "annotations")[guards::kConfirmedAnnotation] =
      session.host().ports().random.uuid();
  wire::RequestT request = kit::merge_patch_request(guard, boost::json::serialize(patch), {});
  request.dry_run = dry_run;
  auto answer = session.call(std::move(request));
  return answer ? Status() : answer.error();
}

}  // namespace kubus::cli

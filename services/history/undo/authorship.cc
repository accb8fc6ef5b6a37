#include "services/history/undo/authorship.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/history/inquiry/lane_pages.h"
#include "services/history/inquiry/long_reach.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/request.h"

namespace kubus::undo {

Result<inquiry::Events> changes_by(inquiry::Source& source, const Authorship& asked,
                                   inquiry::Notes* notes) {
  constexpr size_t kMaxChanges = 5000, kMaxNamed = 10;
  inquiry::LongReach far(source);
  auto span = inquiry::resolve_span(far, asked.since, asked.until, false, {}, notes);
  if (!span) return span.error();
  inquiry::Events found;
  std::set<std::string> others;
  auto take = [&](const kit::EventView& e) -> Status {
    if (!inquiry::is_authored(e) || !is_within(e, asked.ns)) return {};
    if (inquiry::has_author(e, asked.author)) {
      // A view would keep its entire page in memory.
      found.push_back(*kit::EventView::from(Payload::copy_of(e.payload().view()), source.kinds()));
    } else if (others.size() < kMaxNamed) {
      others.insert(inquiry::author_name(e));
    }
    if (found.size() <= kMaxChanges) return {};
    return Error(Code::kBadRequest,
                 fmt::format("{} {}: one undo takes up to {} changes; begin with a later point, or "
                             "name a namespace",
                             asked.since.option, asked.since.text, kMaxChanges));
  };
  if (Status s = inquiry::each_event(far, {"", "", "*", "", ""}, *span, take); !s) return s.error();
  if (!found.empty()) return found;
  return Error(Code::kNotFound,
               fmt::format("\"{}\" changed nothing that you may watch{}{} in that time{}{}",
                           printable(asked.author), asked.ns.empty() ? "" : " in namespace ",
                           printable(asked.ns), others.empty() ? "" : "; there are changes by ",
                           fmt::join(others, ", ")));
}

}  // namespace kubus::undo

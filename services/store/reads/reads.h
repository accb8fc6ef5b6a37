// The verbs that read. Each fills `s.out`, or returns an error.
#pragma once

#include "services/store/operation/scope.h"

namespace kubus::store {

class PageText;

Step run_get(Scope& s);
Status run_list(Scope& s);
Status run_events_after(Scope& s);
Status run_heads(Scope& s);
Status run_history(Scope& s);
Status run_trace(Scope& s);
Status run_archive(Scope& s);

struct PageLimits {
  size_t objects = 0, bytes = 0;
  bool live = false;         // ListQuery::live_pages
  PageText* text = nullptr;  // receives the objects in place of ListPage::items
};
// One page of the objects that the operation's selectors match. Shared by list and delete of a
// collection.
Status select_page(Scope& s, const PageLimits& limits, ListPage* page);
// Moves a page to the outcome of its list.
void fill_outcome(ListPage page, PageText* text, OutcomeData* out);
// The last revision at a time (unix ns). kBadRequest: nothing had happened yet.
Result<Revision> revision_at(const View& view, int64_t time_ns);
// The lane that the operation is on. kBadRequest: it is malformed.
Result<Lane> lane_of(const wire::Operation& op, const schema::KindInfo* kind);

}  // namespace kubus::store

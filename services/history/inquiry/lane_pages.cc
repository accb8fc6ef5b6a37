#include "services/history/inquiry/lane_pages.h"

#include "services/history/replay/lane_source.h"

namespace kubus::inquiry {

Status each_event(Source& source, const bus::LaneId& lane, EventSpan range,
                  const std::function<Status(const kit::EventView&)>& take, bool with_objects) {
  while (range.after < range.to) {
    wire::RequestT request = replay::history_request(lane, range.after);
    request.operations[0]->without_objects = !with_objects;
    auto answer = source.call(std::move(request));
    if (!answer) return answer.error();
    auto page = replay::page_of(*answer, source.kinds(), range.after, range.to);
    if (!page) return page.error();
    for (const kit::EventView& event : page->events) {
      if (Status s = take(event); !s) return s;
    }
    range.after = page->complete_to;
  }
  return {};
}

}  // namespace kubus::inquiry

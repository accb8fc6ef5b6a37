#include "services/history/replay/lane_source.h"

#include <algorithm>
#include <charconv>

#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::replay {

Result<Source::Page> page_of(const kit::Answer& answer, const schema::Registry& kinds,
                             Revision after, Revision to) {
  const wire::Outcome& outcome = answer.outcome();
  Source::Page page;
  page.complete_to = after;
  for (size_t i = 0; outcome.events() && i < outcome.events()->size(); ++i) {
    const auto* bytes = outcome.events()->Get(static_cast<unsigned>(i))->bytes();
    auto event =
        bytes ? kit::EventView::from(answer.payload().part({bytes->data(), bytes->size()}), kinds)
              : std::nullopt;
    if (!event) return Error(Code::kInternal, "the store sent a malformed event");
    page.complete_to = event->revision();
    if (event->revision() <= to) page.events.push_back(*std::move(event));
  }
  if (std::string_view token = text_of(outcome.continue_token()); !token.empty()) {
    uint64_t position = 0;  // of a filtered lane
    std::from_chars(token.data(), token.data() + token.size(), position);
    page.complete_to = std::max(page.complete_to, Revision(position));
  }
  // The lane may have no event for a long time before `to`.
  if (page.complete_to.value() >= outcome.head()) page.complete_to = std::max(page.complete_to, to);
  return page;
}

wire::RequestT history_request(const bus::LaneId& lane, Revision after) {
  wire::RequestT request = kit::events_after_request(lane, after);
  request.operations[0]->forward = true;
  return request;
}

void LaneSource::read(Revision after, Revision to, std::function<void(Result<Page>)> done) {
  client_.call(history_request(lane_, after),
               lifetime_.bind([&kinds = client_.kinds(), after, to,
                               done = std::move(done)](Result<kit::Answer> answer) {
                 Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
                 done(s ? page_of(*answer, kinds, after, to) : Result<Page>(s.error()));
               }));
}

// The answer to a list at a time has the revision of that time.
wire::RequestT revision_at_request(int64_t time_ns) {
  wire::RequestT request;
  auto op = std::make_unique<wire::OperationT>();
  op->verb = wire::Verb::List;
  op->resource = "namespaces";
  op->limit = 1;
  op->at_time = time_ns;
  request.operations.push_back(std::move(op));
  return request;
}

void LaneSource::revision_at(int64_t time_ns, std::function<void(Result<Revision>)> done) {
  client_.call(revision_at_request(time_ns),
               lifetime_.bind([done = std::move(done)](Result<kit::Answer> answer) {
                 Status s = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
                 done(s ? Result<Revision>(Revision(answer->outcome().revision())) : s.error());
               }));
}

}  // namespace kubus::replay

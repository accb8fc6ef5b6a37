#include "services/gateway/collections.h"

#include <deque>

#include "bus/kit/past_clock.h"
#include "schemas/bus/envelope_generated.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/api/items.h"
#include "services/gateway/api/requests.h"

namespace kubus::gateway {
namespace {

// A delete answers with the objects that it deleted: a page of them must fit into one message, and
// the store returns every object of a page up to this size.
constexpr uint32_t kDeletePageBytes = 1 << 20;

class Collector : public std::enable_shared_from_this<Collector> {
 public:
  Collector(bus::Ports ports, kit::Client& client, CustomObjects& custom,
            std::shared_ptr<Exchange> exchange, ResourcePath path, Format format,
            std::function<void()> on_failure)
      : ports_(ports),
        client_(client),
        custom_(custom),
        exchange_(std::move(exchange)),
        path_(std::move(path)),
        format_(format),
        on_failure_(std::move(on_failure)) {}

  // Requests the page behind `token`; "": the first.
  void request_page(const std::string& token) {
    auto request = translate(exchange_->request(), path_, "deletecollection", ports_.kinds);
    if (!request) return fail(request.error());
    wire::OperationT& op = *request->operations[0];
    limit_ = op.limit;
    if (!token.empty()) {
      op.continue_token = token;
      if (limit_ != 0) op.limit = limit_ - static_cast<uint32_t>(items_.size());
    }
    op.max_bytes = kDeletePageBytes;
    if (!converted_fields(exchange_->request(), path_).everything())
      return list_candidates(*std::move(request));
    client_.call(*std::move(request), [self = shared_from_this()](Result<kit::Answer> answer) {
      self->on_page(std::move(answer));
    });
  }

 private:
  void on_page(Result<kit::Answer> answer) {
    Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    if (!status) return fail(status.error());
    for (Object& o : items_in(*answer, ports_.kinds.storage_version(*path_.kind)))
      items_.push_back(std::move(o));
    continue_after(answer->outcome());
  }

  void continue_after(const wire::Outcome& outcome) {
    std::string token = outcome.continue_token() ? outcome.continue_token()->str() : "";
    bool full = limit_ != 0 && items_.size() >= limit_;
    if (!token.empty() && !full) return request_page(token);
    ListMeta meta{Revision(outcome.revision()), token, {}};
    if (!token.empty() && outcome.remaining()) meta.remaining = *outcome.remaining();
    auto then = [self = shared_from_this(), meta](const Result<std::vector<Object>>& shown) {
      if (!shown) return self->fail(shown.error());
      answer_json(*self->exchange_, 200,
                  write_list(*shown, meta, self->format_, kit::age_reference(self->ports_.clock)));
    };
    custom_.select(format_, {}, std::move(items_), then);
  }

  // The store can't select by fields that need a conversion. The objects of a page are listed,
  // selected here, and deleted by name.
  void list_candidates(wire::RequestT request) {
    wire::RequestT list = request;
    list.id.clear();
    list.dry_run = false;
    list.operations[0]->verb = wire::Verb::List;
    deletion_ = std::move(request);
    client_.call(std::move(list), [self = shared_from_this()](const Result<kit::Answer>& page) {
      Status status = page ? kit::status_of(page->outcome()) : Status(page.error());
      if (!status) return self->fail(status.error());
      auto then = [self, page = *page](Result<std::vector<Object>> selected) {
        if (!selected) return self->fail(selected.error());
        self->selected_.assign(selected->begin(), selected->end());
        self->delete_next(page);
      };
      self->custom_.select(self->format_, converted_fields(self->exchange_->request(), self->path_),
                           items_in(*page, *self->path_.kind), then);
    });
  }

  void delete_next(const kit::Answer& page) {
    if (selected_.empty()) return continue_after(page.outcome());
    wire::RequestT request = deletion_;
    wire::OperationT& op = *request.operations[0];
    op.continue_token.clear();
    op.namespace_ = selected_.front().ns();
    op.field_selector = std::string("metadata.name=").append(selected_.front().name());
    selected_.pop_front();
    client_.call(std::move(request), [self = shared_from_this(), page](Result<kit::Answer> answer) {
      Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
      if (!status) return self->fail(status.error());
      for (Object& o : items_in(*answer, *self->path_.kind)) self->items_.push_back(std::move(o));
      self->delete_next(page);
    });
  }

  void fail(const Error& error) {
    on_failure_();
    answer_error(*exchange_, error, path_);
  }

  bus::Ports ports_;
  kit::Client& client_;
  CustomObjects& custom_;
  std::shared_ptr<Exchange> exchange_;
  ResourcePath path_;
  Format format_;
  std::function<void()> on_failure_;
  std::vector<Object> items_;
  wire::RequestT deletion_;      // the client's, while the objects of a page are deleted by name
  std::deque<Object> selected_;  // of that page, not deleted yet
  uint32_t limit_ = 0;           // of the client; 0: none
};

}  // namespace

void delete_collection(bus::Ports ports, kit::Client& client, CustomObjects& custom,
                       std::shared_ptr<Exchange> exchange, const ResourcePath& path,
                       const Format& format, std::function<void()> on_failure) {
  std::make_shared<Collector>(ports, client, custom, std::move(exchange), path, format,
                              std::move(on_failure))
      ->request_page("");
}

}  // namespace kubus::gateway

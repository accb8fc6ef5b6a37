#include "services/gateway/collections.h"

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
  Collector(bus::Ports ports, kit::Client& client, std::shared_ptr<Exchange> exchange,
            ResourcePath path, Format format, std::function<void()> on_failure)
      : ports_(ports),
        client_(client),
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
    client_.call(*std::move(request), [self = shared_from_this()](Result<kit::Answer> answer) {
      self->on_page(std::move(answer));
    });
  }

 private:
  void on_page(Result<kit::Answer> answer) {
    Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    if (!status) return fail(status.error());
    const wire::Outcome& outcome = answer->outcome();
    for (Object& o : items_in(*answer, ports_.kinds.storage_version(*path_.kind)))
      items_.push_back(std::move(o));
    std::string token = outcome.continue_token() ? outcome.continue_token()->str() : "";
    bool full = limit_ != 0 && items_.size() >= limit_;
    if (!token.empty() && !full) return request_page(token);
    ListMeta meta{Revision(outcome.revision()), token, {}};
    if (!token.empty() && outcome.remaining()) meta.remaining = *outcome.remaining();
    answer_json(*exchange_, 200,
                write_list(items_, meta, format_, kit::age_reference(ports_.clock)));
  }

  void fail(const Error& error) {
    on_failure_();
    answer_error(*exchange_, error, path_);
  }

  bus::Ports ports_;
  kit::Client& client_;
  std::shared_ptr<Exchange> exchange_;
  ResourcePath path_;
  Format format_;
  std::function<void()> on_failure_;
  std::vector<Object> items_;
  uint32_t limit_ = 0;  // of the client; 0: none
};

}  // namespace

void delete_collection(bus::Ports ports, kit::Client& client, std::shared_ptr<Exchange> exchange,
                       const ResourcePath& path, const Format& format,
                       std::function<void()> on_failure) {
  std::make_shared<Collector>(ports, client, std::move(exchange), path, format,
                              std::move(on_failure))
      ->request_page("");
}

}  // namespace kubus::gateway

#include "services/gateway/lists.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "bus/kit/past_clock.h"
#include "schemas/bus/continue.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/writer/packed_text.h"
#include "services/gateway/api/answers.h"
#include "services/gateway/api/items.h"
#include "services/gateway/api/list_text.h"
#include "services/gateway/api/requests.h"
#include "services/gateway/api/warnings.h"
#include "services/gateway/custom/custom_objects.h"

namespace kubus::gateway {
namespace {

constexpr std::chrono::seconds kRetryAfter(1);
// kubectl requests tables in chunks of so many rows, and after the tenth one pauses before each. A
// server may ignore limits.
constexpr uint32_t kTableChunk = 500;

// As in Kubernetes, whose history is that short. The store's tokens last as long as its history.
constexpr int64_t kTokenSeconds = 300;

// Returns the store's continue token with the time of issue.
std::string dated_token(const std::string& token, const bus::Clock& clock) {
  return token.empty() ? "" : token + "." + std::to_string(clock.wall_seconds());
}

bool token_has_expired(std::string_view token, const bus::Clock& clock) {
  size_t dot = token.find('.');
  if (dot == std::string_view::npos || dot == 0) return false;
  int64_t issued = 0;
  auto parsed = std::from_chars(token.data() + dot + 1, token.data() + token.size(), issued);
  return parsed.ec == std::errc() && issued <= clock.wall_seconds() - kTokenSeconds;
}

wire::ListForm form_of(Shape shape) {
  switch (shape) {
    case Shape::kObject:
      return wire::ListForm::Json;
    case Shape::kPartial:
      return wire::ListForm::Metadata;
    case Shape::kTable:
      return wire::ListForm::Rows;
  }
  return wire::ListForm::Json;
}

wire::RowObject row_object_of(Include include) {
  switch (include) {
    case Include::kNone:
      return wire::RowObject::None;
    case Include::kMetadata:
      return wire::RowObject::Metadata;
    case Include::kObject:
      return wire::RowObject::Whole;
  }
  return wire::RowObject::Metadata;
}

}  // namespace

class Lists::Answer : public std::enable_shared_from_this<Answer> {
 public:
  Answer(Lists& lists, std::shared_ptr<Exchange> exchange, ResourcePath path, ListText text,
         wire::RequestT request, std::function<void()> on_failure)
      : lists_(lists),
        exchange_(std::move(exchange)),
        path_(std::move(path)),
        text_(text),
        request_(std::move(request)),
        limited_(request_.operations[0]->limit != 0),
        on_failure_(std::move(on_failure)) {}

  void start() {
    exchange_->on_gone(locked(&Answer::end));
    exchange_->on_room(locked(&Answer::send_page));
    next_page();
  }

 private:
  struct Page {
    Payload items;
    ListMeta meta;
    bool last = false;
  };

  // Returns a function that does nothing once the answer has ended.
  std::function<void()> locked(void (Answer::*f)()) {
    return [weak = weak_from_this(), f] {
      if (auto self = weak.lock()) ((*self).*f)();
    };
  }

  void next_page() {
    patience_ends_ = lists_.ports_.clock.now() + lists_.client_.options().timeout;
    request_page();
  }

  void request_page() {
    lists_.client_.call(request_, [weak = weak_from_this()](Result<kit::Answer> answer) {
      if (auto self = weak.lock()) self->on_answer(answer);
    });
  }

  void on_answer(const Result<kit::Answer>& answer) {
    Status status = answer ? kit::status_of(answer->outcome()) : Status(answer.error());
    if (!status) {
      const auto* rest = answer ? answer->outcome().continue_token() : nullptr;
      return retry_or_fail(status.error(), rest ? rest->str() : "");
    }
    const wire::Outcome& outcome = answer->outcome();
    warnings_ = warning_headers(outcome);
    wire::OperationT& op = *request_.operations[0];
    op.continue_token = outcome.continue_token() ? outcome.continue_token()->str() : "";
    uint64_t count = op.form == wire::ListForm::Objects && outcome.items() ? outcome.items()->size()
                                                                           : outcome.count();
    if (limited_) op.limit -= static_cast<uint32_t>(std::min<uint64_t>(op.limit, count));
    Page page;
    page.meta = {
        Revision(outcome.revision()), dated_token(op.continue_token, lists_.ports_.clock), {}};
    if (!op.continue_token.empty() && outcome.remaining())
      page.meta.remaining = *outcome.remaining();
    page.last = op.continue_token.empty() || (limited_ && op.limit == 0);
    if (op.form == wire::ListForm::Objects) return render(*answer, std::move(page));
    if (const auto* text = outcome.text()) {
      auto items = writer::unpack_text(answer->payload().part({text->data(), text->size()}));
      if (!items) return fail(items.error());
      page.items = *std::move(items);
    }
    if (page.items.empty()) page.items = items_of(*answer);
    on_page(std::move(page));
  }

  // Custom objects need their definition, so the store doesn't render them.
  void render(const kit::Answer& answer, Page page) {
    selectors::FieldSelector fields = converted_fields(exchange_->request(), path_);
    if (!fields.everything()) page.meta.remaining.reset();
    auto then = [weak = weak_from_this(), page](const Result<std::vector<Object>>& shown) mutable {
      auto self = weak.lock();
      if (!self) return;
      if (!shown) return self->fail(shown.error());
      int64_t now = kit::age_reference(self->lists_.ports_.clock);
      page.items = text_chunk(write_items(*shown, self->text_.format(), now));
      self->on_page(std::move(page));
    };
    lists_.custom_->select(text_.format(), fields, items_in(answer, *path_.kind), then);
  }

  void on_page(Page page) {
    if (text_.yaml() && !page.items.empty()) return convert(std::move(page));
    page_ = std::move(page);
    send_page();
  }

  // The store sends an object whose text exceeds a message as it is.
  Payload items_of(const kit::Answer& answer) const {
    const bus::Ports& ports = lists_.ports_;
    std::vector<Object> objects = items_in(answer, ports.kinds.storage_version(*path_.kind));
    if (objects.empty()) return {};
    return text_chunk(write_items(objects, text_.format(), kit::age_reference(ports.clock)));
  }

  // YAML takes much longer than everything else here, so a worker writes it.
  void convert(Page page) {
    auto yaml = std::make_shared<Result<Payload>>(Payload());
    auto job = [yaml, items = page.items] { *yaml = items_to_yaml(items); };
    lists_.ports_.workers.run("yaml", job, [weak = weak_from_this(), yaml, page] {
      auto self = weak.lock();
      if (!self) return;
      if (!*yaml) return self->fail(yaml->error());
      self->page_ = page;
      self->page_->items = **yaml;
      self->send_page();
    });
  }

  // Sends the page that has arrived, once the client has taken those before it, and requests the
  // next one.
  void send_page() {
    if (!page_ || exchange_->queued_bytes() >= kRoomBytes) return;
    Page page = *std::exchange(page_, std::nullopt);
    if (!streaming_ && page.last) return send_complete(page);
    if (exchange_->request().method == "HEAD") {
      exchange_->respond(200, text_.content_type(), "");
      return end();
    }
    if (!std::exchange(streaming_, true)) begin_stream(page.meta.revision);
    if (!page.items.empty()) {
      write(std::string(text_.separator()));
      exchange_->write(std::move(page.items));
    }
    if (!page.last) return next_page();
    write(text_.end(limited_ ? &page.meta : nullptr));
    exchange_->finish();
    end();
  }

  void send_complete(const Page& page) {
    std::string body = text_.begin(&page.meta);
    if (!page.items.empty()) body.append(text_.separator()).append(as_text(page.items.view()));
    body += text_.end(nullptr);
    exchange_->respond(200, text_.content_type(), std::move(body), warnings_);
    end();
  }

  // Only the last page has the continue token of a list with a limit.
  void begin_stream(Revision revision) {
    exchange_->limit_pauses();
    exchange_->start_stream(200, text_.content_type(), warnings_);
    ListMeta meta{revision, "", {}};
    write(text_.begin(limited_ ? nullptr : &meta));
  }

  void write(std::string text) { exchange_->write(text_chunk(std::move(text))); }

  void retry_or_fail(const Error& error, const std::string& continue_token) {
    bus::Clock& clock = lists_.ports_.clock;
    bool busy = error.code == Code::kTooManyRequests || error.code == Code::kUnavailable;
    bus::Duration delay = kRetryAfter;
    if (error.retry_after_seconds) delay = std::chrono::seconds(*error.retry_after_seconds);
    if (!busy || clock.now() + delay > patience_ends_) return fail(error, continue_token);
    retry_ = clock.after(delay, locked(&Answer::request_page));
  }

  void fail(const Error& error, const std::string& continue_token = "") {
    on_failure_();
    if (streaming_) {
      lists_.ports_.log.warn("a list of " + path_.kind->resource +
                             " was broken off: " + error.message);
    } else {
      answer_error(*exchange_, error, path_, dated_token(continue_token, lists_.ports_.clock));
    }
    end();
  }

  // Callers hold a reference to this.
  void end() {
    page_.reset();
    exchange_.reset();
    lists_.running_.erase(shared_from_this());
  }

  Lists& lists_;
  std::shared_ptr<Exchange> exchange_;
  ResourcePath path_;
  ListText text_;
  wire::RequestT request_;  // for the next page
  const bool limited_;
  std::function<void()> on_failure_;
  std::optional<Page> page_;  // has arrived, but not been sent
  Headers warnings_;
  bool streaming_ = false;
  bus::Instant patience_ends_;
  std::unique_ptr<bus::Timer> retry_;
};

Lists::~Lists() = default;

void Lists::answer(std::shared_ptr<Exchange> exchange, const ResourcePath& path,
                   const Format& format, std::function<void()> on_failure) {
  const HttpRequest& http = exchange->request();
  auto request = translate(http, path, "list", ports_.kinds);
  if (!request) {
    on_failure();
    return answer_error(*exchange, request.error(), path);
  }
  wire::OperationT& op = *request->operations[0];
  if (token_has_expired(http.query_value("continue"), ports_.clock)) {
    on_failure();
    if (!op.continue_token.starts_with(wire::kContinueAtPresent))
      op.continue_token.insert(0, 1, wire::kContinueAtPresent);
    Error expired(
        Code::kExpired,
        "the continue token is older than five minutes; start the list again, or continue "
        "at the present state with the token of this answer");
    return answer_error(*exchange, expired, path, dated_token(op.continue_token, ports_.clock));
  }
  op.form = form_of(format.shape);
  op.include = row_object_of(format.include);
  bool by_kubectl = op.limit >= kTableChunk && op.continue_token.empty();
  if (op.form == wire::ListForm::Rows && by_kubectl) op.limit = 0;
  if (path.kind->custom && custom_ != nullptr) {
    op.form = wire::ListForm::Objects;
  } else {
    op.max_bytes = writer::kMaxPlainText;
  }
  auto answer =
      std::make_shared<Answer>(*this, exchange, path, ListText(format, prefers_yaml(http)),
                               *std::move(request), std::move(on_failure));
  running_.insert(answer);
  answer->start();
}

}  // namespace kubus::gateway

// HTTP/2 with nghttp2: many requests at a time. Handlers only fill answers; frames are submitted in
// produce(), so no handler can enter nghttp2 from one of its callbacks.
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <unordered_map>
#include <utility>
#include <vector>

#include "schemas/lib/base/strings.h"
#include "services/common/net/http/connection.h"

namespace kubus::http {
namespace {

constexpr uint32_t kConnectionWindowBytes = 8 << 20;
constexpr size_t kFrameHeadBytes = 9;
// Enough for the largest headers in frames of 16 KiB.
constexpr size_t kMaxContinuations = 128;
constexpr size_t kMaxSentHeaderBytes = 512 << 10;
// Frames that wait for a client that sends without reading.
constexpr size_t kMaxUnsentFrames = 10'000;
// Streams that a client may cancel: at once, and then in each second.
constexpr uint64_t kResetBurst = 10'000, kResetsPerSecond = 1000;
// What a connection's requests may take before they reach the handler, and what a stream and a
// header count beside their bytes.
constexpr size_t kMaxHeldBytes = 64 << 20, kStreamCost = 2 << 10, kHeaderCost = 128;
// A connection without credentials ends after so many requests, and is dropped after so much work.
// Work is counted in bytes, received or decompressed.
constexpr size_t kMaxAnonymousRequests = 100, kMaxAnonymousWork = 16 << 20, kFrameCost = 1 << 10;

struct Http2Request {
  HttpRequest request;
  std::string target;
  size_t header_count = 0, header_bytes = 0;
};

struct Http2Stream : Answer {
  int32_t id = 0;
  bool submitted = false;    // its headers
  bool deferred = false;     // nghttp2 waits for more of its body
  bool reset = false;        // RST_STREAM is submitted
  bool moved = false;        // bytes were sent since the last check
  bool end_sent = false;     // END_STREAM
  bool has_headers = false;  // of the request, entirely
  size_t held = 0;
  SteadyTime since;                        // its start, or the last check that saw no waiting
  std::unique_ptr<Http2Request> incoming;  // until the request is complete or refused
  std::shared_ptr<StreamedBody> streamed;  // until it is complete, or the answer starts
};

nghttp2_nv field_of(std::string_view name, std::string_view value) {
  // nghttp2 copies both, and writes to neither.
  auto bytes = [](std::string_view text) { return const_cast<uint8_t*>(as_bytes(text).data()); };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

// Adds a field to the request as HTTP/1.1 would have it.
void add_field(std::string_view name, std::string_view value, Http2Request* to) {
  auto& headers = to->request.headers;
  value.remove_prefix(std::min(value.find_first_not_of(" \t"), value.size()));
  value = value.substr(0, value.find_last_not_of(" \t") + 1);
  if (name == ":method") {
    to->request.method = value;
  } else if (name == ":path") {
    to->target = value;
  } else if (name == ":authority" || name == "host") {
    if (!headers.contains("host")) headers.emplace("host", value);
  } else if (name == "cookie" && headers.contains(name)) {
    headers.find(name)->second.append("; ").append(value);
  } else if (!name.starts_with(':')) {
    headers.emplace(name, value);
  }
}

class Http2 final : public Protocol {
 public:
  explicit Http2(Connection& connection)
      : connection_(connection), options_(connection.server().options) {}
  Http2(const Http2&) = delete;
  ~Http2() override { nghttp2_session_del(session_); }

  void start() override;
  void receive(std::string_view bytes) override;
  void wake(const std::shared_ptr<Answer>& answer) override {
    woken_.push_back(std::static_pointer_cast<Http2Stream>(answer));
  }
  void produce(std::string* out) override;
  void sent() override;
  void check(SteadyTime now) override;
  void close() override;
  void gone() override;
  bool is_idle() const override { return streams_.empty(); }
  bool is_busy() const override;
  std::optional<std::string> leave() override { return std::nullopt; }

 private:
  using StreamPtr = std::shared_ptr<Http2Stream>;

  static const nghttp2_session_callbacks* callbacks();
  static Http2& of(void* self) { return *static_cast<Http2*>(self); }
  Http2Stream* find(int32_t id) const {
    return static_cast<Http2Stream*>(nghttp2_session_get_stream_user_data(session_, id));
  }

  int count_work(size_t bytes);
  int on_stream(int32_t id);
  int on_field(int32_t id, std::string_view name, std::string_view value);
  void on_data(int32_t id, std::string_view bytes);
  void on_frame(const nghttp2_frame_hd& frame);
  void on_headers(Http2Stream& stream);
  void stream_body(Http2Stream& stream);
  void pass_request(Http2Stream& stream);
  void on_close(int32_t id);
  bool hold(Http2Stream& stream, size_t bytes);
  void release(Http2Stream& stream);
  void refuse(Http2Stream& stream, int status);
  void reset(Http2Stream& stream, uint32_t code);
  void submit(Http2Stream& stream);
  static ssize_t measure_data(Http2Stream& stream, size_t max, uint32_t* flags);
  int write_data(Http2Stream& stream, const uint8_t* head, size_t size);
  void write_frames();
  void go_away();
  bool is_late(Http2Stream& stream, SteadyTime now) const;

  Connection& connection_;
  const HttpOptions& options_;
  nghttp2_session* session_ = nullptr;
  std::unordered_map<int32_t, StreamPtr> streams_;
  std::vector<StreamPtr> woken_;
  std::vector<int32_t> served_;  // streams in the last batch that wait for room
  std::string* out_ = nullptr;   // during produce()
  size_t held_ = 0, anonymous_work_ = 0, anonymous_requests_ = 0;
  SteadyTime idle_since_ = Connection::Clock::now();
  bool going_away_ = false;
  bool lingers_ = false;  // it had streams when the server began to close
};

const nghttp2_session_callbacks* Http2::callbacks() {
  using Session = nghttp2_session;
  using Frame = const nghttp2_frame;
  static const nghttp2_session_callbacks* const kCallbacks = [] {
    nghttp2_session_callbacks* c = nullptr;
    nghttp2_session_callbacks_new(&c);
    nghttp2_session_callbacks_set_on_begin_frame_callback(
        c, [](Session*, const nghttp2_frame_hd*, void* self) {
          return of(self).count_work(kFrameCost);
        });
    nghttp2_session_callbacks_set_on_begin_headers_callback(c, [](Session*, Frame* f, void* self) {
      return f->headers.cat == NGHTTP2_HCAT_REQUEST ? of(self).on_stream(f->hd.stream_id) : 0;
    });
    nghttp2_session_callbacks_set_on_header_callback(
        c, [](Session*, Frame* f, const uint8_t* name, size_t name_size, const uint8_t* value,
              size_t value_size, uint8_t, void* self) {
          return of(self).on_field(f->hd.stream_id, as_text(ByteView(name, name_size)),
                                   as_text(ByteView(value, value_size)));
        });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        c, [](Session*, uint8_t, int32_t id, const uint8_t* bytes, size_t size, void* self) {
          of(self).on_data(id, as_text(ByteView(bytes, size)));
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_recv_callback(c, [](Session*, Frame* f, void* self) {
      of(self).on_frame(f->hd);
      return 0;
    });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        c, [](Session*, int32_t id, uint32_t, void* self) {
          of(self).on_close(id);
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_not_send_callback(
        c, [](Session*, Frame* f, int, void* self) {
          Http2Stream* stream = of(self).find(f->hd.stream_id);
          if (stream != nullptr && f->hd.type == NGHTTP2_HEADERS)
            of(self).reset(*stream, NGHTTP2_INTERNAL_ERROR);
          return 0;
        });
    nghttp2_session_callbacks_set_send_data_callback(
        c, [](Session*, nghttp2_frame*, const uint8_t* head, size_t size,
              nghttp2_data_source* source, void* self) {
          return of(self).write_data(*static_cast<Http2Stream*>(source->ptr), head, size);
        });
    return c;
  }();
  return kCallbacks;
}

void Http2::start() {
  nghttp2_option* option = nullptr;
  if (nghttp2_option_new(&option) != 0) return connection_.drop();
  nghttp2_option_set_no_closed_streams(option, 1);
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_max_continuations(option, kMaxContinuations);
  nghttp2_option_set_stream_reset_rate_limit(option, kResetBurst, kResetsPerSecond);
  nghttp2_option_set_max_send_header_block_length(option, kMaxSentHeaderBytes);
  nghttp2_option_set_no_rfc9113_leading_and_trailing_ws_validation(option, 1);
  int failed = nghttp2_session_server_new2(&session_, callbacks(), this, option);
  nghttp2_option_del(option);
  if (failed != 0) return connection_.drop();
  const std::array<nghttp2_settings_entry, 4> settings = {{
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, options_.max_streams},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindowBytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<uint32_t>(options_.max_header_bytes)},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
  }};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kConnectionWindowBytes);
  connection_.flush_soon();
}

void Http2::receive(std::string_view bytes) {
  if (count_work(bytes.size()) != 0 ||
      nghttp2_session_mem_recv(session_, as_bytes(bytes).data(), bytes.size()) < 0 ||
      nghttp2_session_get_outbound_queue_size(session_) > kMaxUnsentFrames)
    return connection_.drop();
  if (nghttp2_session_want_write(session_) != 0 || nghttp2_session_want_read(session_) == 0)
    connection_.flush_soon();
}

// Returns the result for nghttp2.
int Http2::count_work(size_t bytes) {
  if (!connection_.is_authenticated()) anonymous_work_ += bytes;
  bool stop = anonymous_work_ > kMaxAnonymousWork || connection_.is_gone();
  return stop ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

int Http2::on_stream(int32_t id) {
  // Each of them may cost a read of the store, to check its token.
  bool crowded = !connection_.is_authenticated() && streams_.size() >= kMaxAnonymousRequests;
  if (going_away_ || crowded) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  }
  auto stream = std::make_shared<Http2Stream>();
  stream->id = id;
  stream->since = Connection::Clock::now();
  stream->incoming = std::make_unique<Http2Request>();
  streams_.emplace(id, stream);
  nghttp2_session_set_stream_user_data(session_, id, stream.get());
  // Streams take turns, so a large list doesn't delay the watches beside it.
  const nghttp2_extpri turns{NGHTTP2_EXTPRI_DEFAULT_URGENCY, 1};
  nghttp2_session_change_extpri_stream_priority(session_, id, &turns, 1);
  hold(*stream, kStreamCost);
  return 0;
}

int Http2::on_field(int32_t id, std::string_view name, std::string_view value) {
  size_t size = name.size() + value.size();
  if (int failed = count_work(size + kHeaderCost)) return failed;
  Http2Stream* stream = find(id);
  if (stream == nullptr || !stream->incoming || stream->has_headers) return 0;  // no trailers
  Http2Request& incoming = *stream->incoming;
  incoming.header_bytes += size;
  incoming.header_count += name.starts_with(':') ? 0 : 1;
  if (incoming.header_bytes > options_.max_header_bytes || incoming.header_count > kMaxHeaders) {
    bool url = name == ":path" && size > options_.max_header_bytes;
    refuse(*stream, url ? kUrlTooLong : kHeadersTooLarge);
  } else if (hold(*stream, size + kHeaderCost)) {
    add_field(name, value, &incoming);
  }
  return 0;
}

void Http2::on_data(int32_t id, std::string_view bytes) {
  Http2Stream* stream = find(id);
  // Only the window of a streamed body waits for its handler.
  nghttp2_session_consume_connection(session_, bytes.size());
  if (stream != nullptr && stream->streamed && !stream->over) {
    if (!hold(*stream, bytes.size())) return;
    stream->streamed->bytes.append(bytes);
    return report_more(connection_, stream->streamed);
  }
  nghttp2_session_consume_stream(session_, id, bytes.size());
  if (stream == nullptr || !stream->incoming) return;
  std::string& body = stream->incoming->request.body;
  if (body.size() + bytes.size() > options_.max_body_bytes) return refuse(*stream, kBodyTooLarge);
  if (hold(*stream, bytes.size())) body.append(bytes);
  anonymous_work_ -= std::min(anonymous_work_, bytes.size());  // bodies have their own limits
}

void Http2::on_frame(const nghttp2_frame_hd& frame) {
  if (frame.type != NGHTTP2_HEADERS && frame.type != NGHTTP2_DATA) return;
  Http2Stream* stream = find(frame.stream_id);
  if (stream == nullptr || stream->over) return;
  bool ends = (frame.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  if (stream->streamed && ends) {
    stream->streamed->complete = true;
    return report_more(connection_, std::exchange(stream->streamed, nullptr));
  }
  if (!stream->incoming) return;
  bool first = !std::exchange(stream->has_headers, true);
  if (ends) return pass_request(*stream);
  if (first) on_headers(*stream);
}

void Http2::pass_request(Http2Stream& stream) {
  auto incoming = std::move(stream.incoming);
  if (connection_.is_authenticated()) release(stream);
  bool valid = parse_target(incoming->target, &incoming->request);
  start_exchange(connection_, streams_.at(stream.id), std::move(incoming->request), valid);
}

void Http2::stream_body(Http2Stream& stream) {
  stream.incoming->request.streamed_body = stream.streamed = std::make_shared<StreamedBody>();
  stream.streamed->on_taken = [this, weak = connection_.weak_from_this(),
                               id = stream.id](size_t bytes) {
    Http2Stream* open = weak.expired() ? nullptr : find(id);
    if (open == nullptr || open->over) return;
    release(*open);
    nghttp2_session_consume_stream(session_, id, bytes);
    connection_.flush_soon();
  };
  pass_request(stream);
}

// Checks the headers of a request whose body follows.
void Http2::on_headers(Http2Stream& stream) {
  const HttpRequest& request = stream.incoming->request;
  std::string text = request.header("content-length");
  uint64_t length = 0;
  std::from_chars(text.data(), text.data() + text.size(), length);
  bool streams =
      options_.streams_body && options_.streams_body(request.method, stream.incoming->target);
  if (!streams && length > options_.max_body_bytes) return refuse(stream, kBodyTooLarge);
  if (to_lower(request.header("expect")) == "100-continue") {
    nghttp2_nv invitation = field_of(":status", "100");
    nghttp2_submit_headers(session_, NGHTTP2_FLAG_NONE, stream.id, nullptr, &invitation, 1,
                           nullptr);
  }
  if (streams) stream_body(stream);
}

void Http2::on_close(int32_t id) {
  auto node = streams_.extract(id);
  if (node.empty()) return;
  Http2Stream& stream = *node.mapped();
  stream.reset = true;
  stream.incoming.reset();
  release(stream);
  if (streams_.empty()) idle_since_ = Connection::Clock::now();
  if (!connection_.is_authenticated() && ++anonymous_requests_ >= kMaxAnonymousRequests) go_away();
  stream.end(stream.end_sent);
}

// Counts memory of a request. Returns false if the stream was refused, or the connection dropped.
bool Http2::hold(Http2Stream& stream, size_t bytes) {
  if (held_ + bytes > kMaxHeldBytes) {
    reset(stream, NGHTTP2_REFUSED_STREAM);
    return false;
  }
  stream.held += bytes;
  held_ += bytes;
  connection_.hold(held_);
  return !connection_.is_gone();
}

void Http2::release(Http2Stream& stream) {
  held_ -= std::exchange(stream.held, 0);
  connection_.hold(held_);
}

// The rest of the request is discarded: some clients drop the answer if its stream is reset.
void Http2::refuse(Http2Stream& stream, int status) {
  stream.incoming.reset();
  release(stream);
  refuse_large(connection_, streams_.at(stream.id), status);
}

void Http2::reset(Http2Stream& stream, uint32_t code) {
  if (std::exchange(stream.reset, true)) return;
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream.id, code);
  stream.incoming.reset();
  release(stream);
  stream.end(stream.end_sent);
}

void Http2::produce(std::string* out) {
  out_ = out;
  std::vector<StreamPtr> woken = std::exchange(woken_, {}), broken;
  for (StreamPtr& stream : woken) {
    stream->woken = false;
    if (stream->started && !stream->over) submit(*stream);
    if (stream->broken) broken.push_back(std::move(stream));
  }
  woken.clear();
  if (woken_.empty()) woken_.swap(woken);  // keeps its capacity
  write_frames();
  if (broken.empty()) return;
  for (const StreamPtr& stream : broken) reset(*stream, NGHTTP2_INTERNAL_ERROR);
  write_frames();
}

void Http2::submit(Http2Stream& stream) {
  if (std::exchange(stream.submitted, true)) {
    if (std::exchange(stream.deferred, false)) nghttp2_session_resume_data(session_, stream.id);
    return;
  }
  if (auto unwanted = std::exchange(stream.streamed, nullptr)) unwanted->take();
  Headers headers = std::exchange(stream.headers, {});
  std::string status = std::to_string(stream.status);
  std::string length = stream.length ? std::to_string(*stream.length) : "";
  std::vector<nghttp2_nv> fields;
  fields.reserve(headers.size() + 2);
  fields.push_back(field_of(":status", status));
  for (const auto& [name, value] : headers) fields.push_back(field_of(name, value));
  if (stream.length) fields.push_back(field_of("content-length", length));
  nghttp2_data_provider body{};
  body.source.ptr = &stream;
  body.read_callback = [](nghttp2_session*, int32_t, uint8_t*, size_t max, uint32_t* flags,
                          nghttp2_data_source* source, void*) {
    return measure_data(*static_cast<Http2Stream*>(source->ptr), max, flags);
  };
  stream.end_sent = stream.finished && stream.queued == 0;
  if (nghttp2_submit_response(session_, stream.id, fields.data(), fields.size(),
                              stream.end_sent ? nullptr : &body) != 0)
    return reset(stream, NGHTTP2_INTERNAL_ERROR);
  if (stream.on_room) served_.push_back(stream.id);
}

// Returns the size of the stream's next frame of data, or that it has to wait.
ssize_t Http2::measure_data(Http2Stream& stream, size_t max, uint32_t* flags) {
  size_t size = std::min(max, stream.queued);
  stream.end_sent = stream.finished && !stream.over && size == stream.queued;
  if (size == 0 && !stream.end_sent) {
    stream.deferred = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (stream.end_sent) *flags |= NGHTTP2_DATA_FLAG_EOF;
  return static_cast<ssize_t>(size);
}

int Http2::write_data(Http2Stream& stream, const uint8_t* head, size_t size) {
  out_->append(as_text(ByteView(head, kFrameHeadBytes)));
  stream.take(size, out_);
  stream.moved = true;
  if (stream.on_room && stream.queued < kRoomBytes) served_.push_back(stream.id);
  return out_->size() < kBatchBytes ? 0 : NGHTTP2_ERR_PAUSE;
}

// Frames of data don't pass here: nghttp2 has write_data() append them.
void Http2::write_frames() {
  while (out_->size() < kBatchBytes) {
    const uint8_t* frame = nullptr;
    ssize_t size = nghttp2_session_mem_send(session_, &frame);
    if (size < 0) return connection_.drop();
    if (size == 0) return;
    out_->append(as_text(ByteView(frame, static_cast<size_t>(size))));
  }
}

void Http2::sent() {
  for (int32_t id : served_) {
    if (const Http2Stream* stream = find(id)) stream->report_room();
  }
  served_.clear();
  if (nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0)
    connection_.end();
}

bool Http2::is_late(Http2Stream& stream, SteadyTime now) const {
  if (stream.incoming || stream.end_sent) {  // the request's end is missing
    auto anonymous = stream.has_headers ? kAnonymousBodyTime : kAnonymousTime;
    return now - stream.since > (connection_.is_authenticated() ? kIdleTime : anonymous);
  }
  bool waits = !stream.may_pause && (stream.queued > 0 || stream.finished);
  if (std::exchange(stream.moved, false) || !waits) stream.since = now;
  return now - stream.since > options_.max_write_pause;
}

void Http2::check(SteadyTime now) {
  bool authenticated = connection_.is_authenticated(), active = false;
  // While the client doesn't read, produce() doesn't remove them.
  std::erase_if(woken_, [](const StreamPtr& stream) { return stream->reset; });
  std::vector<StreamPtr> late;
  for (const auto& [id, stream] : streams_) {
    if (stream->reset || stream->broken) continue;
    active = true;
    if (is_late(*stream, now)) late.push_back(stream);
  }
  if (!late.empty() && !authenticated) return connection_.drop();
  for (const StreamPtr& stream : late) reset(*stream, NGHTTP2_CANCEL);
  if (!late.empty()) connection_.flush_soon();
  if (active) idle_since_ = now;
  auto overdue = now - idle_since_ - (authenticated ? kIdleTime : kAnonymousTime);
  if (overdue > kAnonymousTime) return connection_.drop();  // the client doesn't even read
  if (overdue.count() > 0) go_away();
}

// The client repeats later requests on another connection.
void Http2::go_away() {
  if (std::exchange(going_away_, true)) return;
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(session_), NGHTTP2_NO_ERROR,
                        nullptr, 0);
  connection_.flush_soon();
}

void Http2::close() {
  lingers_ = !streams_.empty();
  go_away();
}

// Clients send frames while they read. If the process ended first, the kernel would answer those
// with a reset and discard the rest of the last answers.
bool Http2::is_busy() const {
  if (streams_.empty()) return lingers_;
  return std::any_of(streams_.begin(), streams_.end(), [](const auto& entry) {
    const Http2Stream& stream = *entry.second;
    return !stream.over && (stream.queued > 0 || stream.finished || !stream.may_pause);
  });
}

void Http2::gone() {
  std::vector<StreamPtr> all;
  all.reserve(streams_.size());
  for (const auto& [id, stream] : streams_) all.push_back(stream);
  for (const StreamPtr& stream : all) {
    stream->incoming.reset();  // a waiting handler keeps the connection, but not these
    stream->end(false);
  }
}

}  // namespace

std::unique_ptr<Protocol> serve_http2(Connection& connection) {
  return std::make_unique<Http2>(connection);
}

}  // namespace kubus::http

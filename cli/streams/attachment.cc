#include "cli/streams/attachment.h"

#include "cli/output/standard_stream.h"
#include "cli/output/terminal.h"

namespace kubus::cli {
namespace {

using stream::Channel;

// Connects standard input and output to a stream.
class Attachment {
 public:
  Attachment(boost::asio::io_context& loop, bool in, bool tty, const Attached& attached)
      : out_(loop, attached.out),
        err_(loop, 2),
        terminal_(loop),
        tty_(tty),
        ends_with_reader_(attached.ends_with_reader),
        first_(attached.first) {
    if (in) in_.emplace(loop, attached.in);
    out_.on_empty([this] { give_back(); });
    err_.on_empty([this] { give_back(); });
  }

  void start(stream::StreamDialer& dialer, const stream::Ticket& ticket) {
    stream::Stream::Handlers h;
    h.opened = [this] { on_opened(); };
    h.data = [this](Channel c, std::string_view bytes) { on_data(c, bytes); };
    h.room = [this] {
      if (in_) in_->pause(false);
    };
    h.ended = [this](const stream::End& e) { end_ = e; };
    stream_ = dialer.connect(ticket, std::move(h));
  }

  bool over() const {
    return (end_ || (ends_with_reader_ && out_.has_lost_output())) && out_.queued() == 0 &&
           err_.queued() == 0;
  }
  const std::optional<stream::End>& end() const { return end_; }
  Status written() const { return out_.written(); }

 private:
  void on_opened() {
    if (tty_) {
      terminal_.make_raw();
      terminal_.on_size([this](const std::string& size) {
        if (!end_) stream_->write(Channel::kResize, size);
      });
    }
    if (!in_) return;
    if (!first_.empty()) stream_->write(Channel::kIn, first_);
    in_->read([this](std::string_view bytes) {
      if (end_) return;
      if (bytes.empty()) return stream_->close(Channel::kIn);
      stream_->write(Channel::kIn, bytes);
      if (stream_->queued() >= stream::kRoomBytes) in_->pause(true);
    });
  }

  void on_data(Channel c, std::string_view bytes) {
    (c == Channel::kErr ? err_ : out_).write(bytes);
    owed_ += bytes.size();
    give_back();
  }

  void give_back() {
    if (stream_ && !end_ && out_.queued() + err_.queued() < stream::kRoomBytes)
      stream_->consumed(std::exchange(owed_, 0));
  }

  std::optional<StandardStream> in_;
  StandardStream out_, err_;
  Terminal terminal_;
  bool tty_, ends_with_reader_;
  std::string first_;
  std::unique_ptr<stream::Stream> stream_;
  std::optional<stream::End> end_;
  size_t owed_ = 0;
};

}  // namespace

Result<int> run_attached(Session& session, const PodName& pod, const std::string& operation,
                         const wire::ConnectT& connect, const Attached& attached) {
  auto ticket = ticket_for(session, pod, operation, connect);
  if (!ticket) return ticket.error();
  auto dialer = open_dialer(session);
  Attachment attachment(session.host().loop(), connect.in, connect.tty, attached);
  attachment.start(*dialer, *ticket);
  session.run_until([&] { return attachment.over(); });
  const std::optional<stream::End>& end = attachment.end();
  if (Status s = attachment.written(); !s) return s.error();
  if (!end && session.interrupted()) return Error(Code::kTimeout, "interrupted");
  if (!end) return kBrokenPipe;
  if (!end->status) return end->status.error();
  return end->exit_code;
}

}  // namespace kubus::cli

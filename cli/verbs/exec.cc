#include <cstdio>

#include "cli/output/terminal.h"
#include "cli/streams/pod_streams.h"
#include "cli/streams/standard_stream.h"

namespace kubus::cli::verb_exec {
namespace {

using stream::Channel;

void declare(Options* options) {
  options->text("namespace,n", "NAME", "Namespace", "default");
  options->text("container,c", "NAME", "Container; needed if the Pod has several");
  options->flag("stdin,i", "Pass on standard input");
  options->flag("tty,t", "Run in a terminal; use with -i");
}

// Connects standard input and output to a stream.
class Attachment {
 public:
  Attachment(boost::asio::io_context& loop, bool in, bool tty)
      : out_(loop, 1), err_(loop, 2), terminal_(loop), tty_(tty) {
    if (in) in_.emplace(loop, 0);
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

  bool over() const { return end_ && out_.queued() == 0 && err_.queued() == 0; }
  const std::optional<stream::End>& end() const { return end_; }

 private:
  void on_opened() {
    if (tty_) {
      terminal_.make_raw();
      terminal_.on_size([this](const std::string& size) {
        if (!end_) stream_->write(Channel::kResize, size);
      });
    }
    if (!in_) return;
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
  bool tty_;
  std::unique_ptr<stream::Stream> stream_;
  std::optional<stream::End> end_;
  size_t owed_ = 0;
};

Status run(const Invocation& call) {
  if (call.words.size() < 2)
    return Error(Code::kBadRequest, "name a Pod and a command, as in `kubus exec web -- ls`");
  wire::ConnectT connect;
  connect.container = call.options.text("container");
  connect.command.assign(call.words.begin() + 1, call.words.end());
  connect.in = call.options.flag("stdin");
  connect.out = true;
  connect.tty = call.options.flag("tty");
  if (connect.tty && !Terminal::is_terminal(0)) {
    std::fprintf(stderr, "standard input isn't a terminal; continuing without -t\n");
    connect.tty = false;
  }
  connect.err = !connect.tty;
  bool in = connect.in, tty = connect.tty;
  auto session = open_session(call);
  if (!session) return session.error();
  auto pod = pod_of(**session, call.words[0], call.options.text("namespace"));
  if (!pod) return pod.error();
  auto ticket = ticket_for(**session, *pod, "exec", std::move(connect));
  if (!ticket) return ticket.error();
  bus::Host& host = (*session)->host();
  auto dialer = open_dialer(**session);
  Attachment attachment(host.loop(), in, tty);
  attachment.start(*dialer, *ticket);
  (*session)->run_until([&] { return attachment.over(); });
  if (!attachment.end()) return Error(Code::kTimeout, "interrupted");
  call.exit_code = attachment.end()->exit_code;
  return attachment.end()->status;
}

}  // namespace

extern const Verb kVerb{
    .name = "exec",
    .group = VerbGroup::kContainers,
    .summary = "Run a command in a container",
    .usage = {"exec [options] POD|KIND/NAME -- COMMAND…"},
    .examples = {{"kubus exec web -- ls -l /"},
                 {"kubus exec -it deployment/web -- sh"},
                 {"kubus exec -i web -- tar xf - -C /tmp <files.tar"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_exec

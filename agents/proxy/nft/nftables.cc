#include "agents/proxy/nft/nftables.h"

#include <nftables/libnftables.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include "agents/proxy/nft/monitor.h"
#include "bus/host/library_lock.h"

namespace kubus::proxy {
namespace {

constexpr size_t kMaxRefusalBytes = 600;

}  // namespace

// All contexts of libnftables share global state, such as its cache of interfaces.
struct Nftables::Context {
  nft_ctx* nft = nullptr;
  Context() {
    auto lock = bus::lock_library<nft_ctx>();
    nft = nft_ctx_new(NFT_CTX_DEFAULT);
    nft_ctx_buffer_output(nft);
    nft_ctx_buffer_error(nft);
  }
  ~Context() {
    auto lock = bus::lock_library<nft_ctx>();
    nft_ctx_free(nft);
  }

  Status run(const std::string& commands) {
    auto lock = bus::lock_library<nft_ctx>();
    if (nft_run_cmd_from_buffer(nft, commands.c_str()) == 0) return {};
    const char* text = nft_ctx_get_error_buffer(nft);
    return Error(Code::kInvalid,
                 "nftables: " + std::string(text ? text : "refused").substr(0, kMaxRefusalBytes));
  }

  std::string list(const std::string& commands) {
    const char* text = run(commands) ? nft_ctx_get_output_buffer(nft) : nullptr;
    return text ? text : "";
  }
};

struct Nftables::Watch {
  Watch(boost::asio::io_context& loop, std::unique_ptr<TableMonitor> m)
      : monitor(std::move(m)), readable(loop, monitor->descriptor()) {}
  ~Watch() { readable.release(); }  // the monitor closes it

  std::unique_ptr<TableMonitor> monitor;
  boost::asio::posix::stream_descriptor readable;
  TableMonitor::Seen during;  // the transaction that is being applied
};

Nftables::Nftables(bus::Workers& workers)
    : workers_(workers), context_(std::make_shared<Context>()) {}
Nftables::~Nftables() = default;

void Nftables::apply(std::string commands, std::function<void(Status)> done) {
  applying_ = true;
  auto result = std::make_shared<Status>();
  workers_.run(
      "nftables",
      [result, context = context_, commands = std::move(commands)] {
        *result = context->run(commands);
      },
      lifetime_.bind([this, result, done = std::move(done)] { on_applied(*result, done); }));
}

void Nftables::check(std::string commands, std::function<void(Status)> done) {
  auto result = std::make_shared<Status>();
  workers_.run(
      "nftables", [result, commands = std::move(commands)] { *result = dry_run(commands); },
      lifetime_.bind([result, done = std::move(done)] { done(*result); }));
}

// One of the transactions since then was this process's own. If notifications were lost it was a
// large one; a foreign change beside it shows when a later change fails.
void Nftables::on_applied(const Status& status, const std::function<void(Status)>& done) {
  if (watch_) read();
  applying_ = false;
  bool foreign =
      watch_ && !watch_->during.overrun && watch_->during.transactions > (status ? 1 : 0);
  if (watch_) watch_->during = {};
  Lifetime::Watch watch = lifetime_.watch();
  done(status);
  if (foreign && !watch.ended() && on_foreign_change_) on_foreign_change_();
}

void Nftables::on_foreign_change(std::function<void()> handler) {
  on_foreign_change_ = std::move(handler);
}

Status Nftables::watch(boost::asio::io_context& loop, const std::string& table) {
  auto monitor = TableMonitor::open(table);
  if (!monitor) return monitor.error();
  watch_ = std::make_unique<Watch>(loop, *std::move(monitor));
  wait();
  return {};
}

void Nftables::wait() {
  auto on_readable = [this](const boost::system::error_code& error) {
    if (error) return;
    read();
    wait();
  };
  watch_->readable.async_wait(boost::asio::posix::stream_descriptor::wait_read,
                              lifetime_.bind(on_readable));
}

void Nftables::read() {
  TableMonitor::Seen seen = watch_->monitor->read();
  if (applying_) {
    watch_->during.transactions += seen.transactions;
    watch_->during.overrun |= seen.overrun;
  } else if ((seen.transactions > 0 || seen.overrun) && on_foreign_change_) {
    on_foreign_change_();
  }
}

Status Nftables::run(const std::string& commands) {
  return Context().run(commands);
}

Status Nftables::dry_run(const std::string& commands) {
  Context context;
  nft_ctx_set_dry_run(context.nft, true);
  return context.run(commands);
}

std::string Nftables::list(const std::string& commands) {
  return Context().list(commands);
}

std::string Nftables::list_json(const std::string& commands) {
  Context context;
  nft_ctx_output_set_flags(context.nft, NFT_CTX_OUTPUT_JSON | NFT_CTX_OUTPUT_TERSE);
  return context.list(commands);
}

bool Nftables::present(const std::string& table) {
  return bool(run("list chain ip " + table + " services\n"));
}

}  // namespace kubus::proxy

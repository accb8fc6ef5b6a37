#include "services/history/kept/collector.h"

#include <utility>

namespace kubus::kept {

Collector::Collector(bus::Clock& clock, stream::StreamDialer& dialer, const Tickets& tickets,
                     std::function<void(Texts)> done)
    : clock_(clock), done_(std::move(done)), texts_(tickets.size(), std::string()) {
  constexpr bus::Duration kPatience = std::chrono::seconds(8);
  for (size_t i = 0; i < tickets.size(); ++i) {
    if (!tickets[i]) {
      texts_[i] = tickets[i].error();
      continue;
    }
    stream::Stream::Handlers h;
    h.data = [this, i](stream::Channel, std::string_view bytes) { on_data(i, bytes); };
    h.ended = [this, i](const stream::End& end) { on_end(i, end.status); };
    open_[i] = dialer.connect(*tickets[i], std::move(h));
  }
  finish_after(open_.empty() ? bus::Duration() : kPatience);
}

void Collector::on_data(size_t i, std::string_view bytes) {
  constexpr size_t kMaxBytes = 12 << 20;
  if (texts_[i]->size() + bytes.size() > kMaxBytes)
    return on_end(i, Error(Code::kTooLarge, "the node's answer exceeds 12 MiB; request less"));
  texts_[i]->append(bytes);
  open_[i]->consumed(bytes.size());
}

void Collector::on_end(size_t i, const Status& status) {
  if (!status) texts_[i] = status.error();
  open_.erase(i);
  if (open_.empty()) finish_after({});
}

void Collector::finish_after(bus::Duration delay) {
  timer_ = clock_.after(delay, [this] {
    for (const auto& [i, stream] : std::exchange(open_, {}))
      texts_[i] = Error(Code::kUnavailable, "the node did not answer in time");
    std::exchange(done_, nullptr)(std::move(texts_));
  });
}

}  // namespace kubus::kept

#include "services/store/replay/recorded_streams.h"

#include "services/history/recording/attachments.h"

namespace kubus::store {

std::string RecordedStreams::nodes_with(std::string_view subresource) const {
  return recording::nodes_with(attachments_, subresource);
}

Status RecordedStreams::expect(wire::StreamCommandT command) {
  constexpr std::chrono::seconds kTicketTime{30};
  auto kept = std::make_shared<wire::StreamCommandT>(std::move(command));
  return host_.expect({kept->ticket, kept->client_key}, kTicketTime,
                      [this, kept](std::unique_ptr<stream::Stream> client) {
                        client->listen({});
                        const auto answer = recording::answer_from(attachments_, *kept, now_ns_());
                        if (!answer) return client->end({answer.error()});
                        client->open();
                        client->write(stream::Channel::kOut, *answer);
                        client->end({});
                      });
}

}  // namespace kubus::store

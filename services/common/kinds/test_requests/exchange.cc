#include "services/common/kinds/test_requests/exchange.h"

#include <algorithm>
#include <utility>

#include "bus/kit/reports.h"
#include "bus/test_subjects.h"
#include "schemas/bus/recall_generated.h"
#include "schemas/lib/base/json_fields.h"

namespace kubus::test_requests {
namespace {

constexpr std::chrono::seconds kSearchTimeout{1},
    kOrderTimeout = kRequestTimeout + std::chrono::seconds(2);
constexpr size_t kMaxRecalledBytes = 900 << 10;

Handle listen(bus::Bus& bus, const bus::Subject& subject, bus::Bus::Handler handler) {
  return bus.subscribe(bus::Pattern::given(subject.str()), std::move(handler));
}

void answer(bus::Bus& bus, const std::string& inbox, ByteView message) {
  if (!inbox.empty()) bus.publish(bus::Subject::received(inbox), message);
}

Handle ask(bus::Ports ports, const bus::Subjects& subjects, const Actor& actor,
           const bus::Subject& subject, ByteView question, bus::Bus::Handler on_answer) {
  bus::Subject inbox = subjects.reply(actor, ports.random.suffix(12));
  Handle answers = listen(ports.bus, inbox, std::move(on_answer));
  ports.bus.publish(subject, question, &inbox);
  return answers;
}

// Returns null unless the message is that table, which then lies in `aligned`.
template <class Table>
const Table* verified(ByteView message, Buffer* aligned) {
  aligned->assign(message.begin(), message.end());
  flatbuffers::Verifier verifier(aligned->data(), aligned->size());
  if (message.empty() || !verifier.VerifyBuffer<Table>(nullptr)) return nullptr;
  return flatbuffers::GetRoot<Table>(aligned->data());
}

Error no_agent() {
  return {Code::kUnavailable, "no node has an Ingress agent that can send test requests"};
}

class Sending : public bus::Subscription {
 public:
  using Done = std::function<void(Result<std::vector<Reply>>)>;

  Sending(bus::Ports ports, bus::Subjects subjects, Actor actor, Order order, Done done)
      : ports_(ports),
        subjects_(std::move(subjects)),
        actor_(std::move(actor)),
        order_(std::move(order)),
        done_(std::move(done)) {
    if (Status s = check(order_); !s) {
      fail_after({}, s.error());
      return;
    }
    fail_after(kSearchTimeout, no_agent());
    agents_ = ask(ports_, subjects_, actor_, bus::test_search(subjects_),
                  kit::encode_report(kit::Report::kQuery, boost::json::object()),
                  [this](const bus::Message& m) { on_agent(m); });
  }

 private:
  void on_agent(const bus::Message& message) {
    if (replies_ || !done_) return;
    // The bus server answers so if nobody listens.
    if (message.payload.empty()) return finish(no_agent());
    auto agent = kit::decode_report(kit::Report::kTestAgent, message.payload.view());
    if (!agent) return;
    fail_after(kOrderTimeout, Error(Code::kTimeout, "the Ingress agent didn't answer"));
    replies_ = ask(ports_, subjects_, actor_, bus::test_order(subjects_, text_in(*agent, "node")),
                   encode(order_), [this](const bus::Message& m) {
                     auto replies = decode_replies(m.payload.view());
                     if (replies && replies->size() == order_.targets.size())
                       finish(*std::move(replies));
                   });
  }

  void fail_after(bus::Duration delay, const Error& error) {
    timer_ = ports_.clock.after(delay, [this, error] { finish(error); });
  }

  void finish(Result<std::vector<Reply>> result) {
    if (Done done = std::exchange(done_, nullptr)) done(std::move(result));
  }

  bus::Ports ports_;
  bus::Subjects subjects_;
  Actor actor_;
  Order order_;
  Done done_;
  Handle agents_, replies_;
  std::unique_ptr<bus::Timer> timer_;
};

struct Serving : bus::Subscription {
  Handle searches, orders;
};

void answer_recall(bus::Bus& bus, const std::string& inbox, std::vector<requests::Figures> all) {
  if (all.empty()) return;
  std::ranges::stable_sort(all, {}, &requests::Figures::start);
  Buffer records;
  for (const requests::Figures& figures : all) {
    std::string record = requests::record_of(figures);
    if (records.size() + record.size() > kMaxRecalledBytes) break;
    records.insert(records.end(), record.begin(), record.end());
  }
  flatbuffers::FlatBufferBuilder b;
  b.Finish(wire::CreateRecalledFigures(b, b.CreateVector(records)));
  answer(bus, inbox, {b.GetBufferPointer(), b.GetSize()});
}

}  // namespace

Handle send(bus::Ports ports, const bus::Subjects& subjects, const Actor& actor, Order order,
            std::function<void(Result<std::vector<Reply>>)> done) {
  return std::make_unique<Sending>(ports, subjects, actor, std::move(order), std::move(done));
}

Handle serve_orders(bus::Bus& bus, const bus::Subjects& subjects, const std::string& node,
                    std::function<void(Order, Respond)> execute, std::function<bool()> is_ready) {
  auto on_search = [&bus, node, is_ready = std::move(is_ready)](const bus::Message& m) {
    if (!is_ready()) return;
    answer(bus, m.reply,
           kit::encode_report(kit::Report::kTestAgent, boost::json::object{{"node", node}}));
  };
  auto on_order = [&bus, subjects, execute = std::move(execute)](const bus::Message& m) {
    auto order = decode_order(m.payload.view());
    if (!order) return;
    order->by_gateway = subjects.reply_belongs_to(m.reply, "gateway");
    execute(*std::move(order), [&bus, inbox = m.reply](const std::vector<Reply>& replies) {
      answer(bus, inbox, encode(replies));
    });
  };
  auto out = std::make_unique<Serving>();
  out->orders = listen(bus, bus::test_order(subjects, node), std::move(on_order));
  out->searches = listen(bus, bus::test_search(subjects), std::move(on_search));
  return out;
}

Handle recall(bus::Ports ports, const bus::Subjects& subjects, const Actor& actor,
              const Recall& range, std::function<void(requests::Figures)> take) {
  auto on_answer = [take = std::move(take)](const bus::Message& m) {
    Buffer aligned;
    const auto* table = verified<wire::RecalledFigures>(m.payload.view(), &aligned);
    if (table == nullptr || table->records() == nullptr) return;
    requests::each_record(as_text(ByteView(table->records()->data(), table->records()->size())),
                          take);
  };
  flatbuffers::FlatBufferBuilder b;
  b.Finish(wire::CreateRecall(b, b.CreateString(range.ns), range.since, range.until));
  return ask(ports, subjects, actor, bus::figures_recall(subjects),
             {b.GetBufferPointer(), b.GetSize()}, std::move(on_answer));
}

Handle serve_recalls(bus::Bus& bus, const bus::Subjects& subjects,
                     std::function<void(Recall, RespondFigures)> read) {
  auto on_recall = [&bus, read = std::move(read)](const bus::Message& m) {
    Buffer aligned;
    const auto* table = verified<wire::Recall>(m.payload.view(), &aligned);
    if (table == nullptr || table->namespace_() == nullptr) return;
    read({table->namespace_()->str(), table->since(), table->until()},
         std::bind_front(answer_recall, std::ref(bus), m.reply));
  };
  return listen(bus, bus::figures_recall(subjects), std::move(on_recall));
}

}  // namespace kubus::test_requests

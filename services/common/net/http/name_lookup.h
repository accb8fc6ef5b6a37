// Looks up the addresses of a name. Asio's resolver has one thread for all of a loop's lookups, so
// a silent name server would delay every other name. Here each name has a thread, which lookups of
// that name share.
#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

namespace kubus::http {

// Destroying it cancels the callback and doesn't wait for the name server. Loop thread only.
class NameLookup {
 public:
  struct Found {
    boost::system::error_code error;
    std::vector<boost::asio::ip::address> addresses;
  };
  using Done = std::function<void(const Found&)>;
  using Resolve = std::function<Found(const std::string& name)>;

  // `done` runs once, from the loop, and may destroy this. `resolve` runs on the name's thread.
  NameLookup(boost::asio::io_context& loop, std::string name, Done done,
             const Resolve& resolve = ask_system)
      : work_(loop.get_executor()),
        name_(std::move(name)),
        done_(std::make_shared<Done>(std::move(done))) {
    std::scoped_lock lock(running().mutex);
    auto [entry, is_new] = running().waiting.try_emplace(name_);
    entry->second.insert(this);
    if (!is_new) return;
    try {
      std::thread([name = name_, resolve] {
        Found found = resolve(name);
        std::scoped_lock held(running().mutex);
        announce(name, found);
      }).detach();
    } catch (const std::system_error& e) {
      announce(name_, {{e.code().value(), boost::system::generic_category()}, {}});
    }
  }
  NameLookup(const NameLookup&) = delete;
  NameLookup& operator=(const NameLookup&) = delete;
  ~NameLookup() {
    std::scoped_lock lock(running().mutex);
    if (auto at = running().waiting.find(name_); at != running().waiting.end())
      at->second.erase(this);
  }

 private:
  struct Running {
    std::mutex mutex;
    std::map<std::string, std::set<NameLookup*>> waiting;  // an entry for each thread
  };
  // Never destroyed, because a thread can outlive main().
  static Running& running() {
    static auto* const kRunning = new Running;
    return *kRunning;
  }

  static Found ask_system(const std::string& name) {
    boost::asio::io_context unused;
    Found out;
    for (const auto& entry : boost::asio::ip::tcp::resolver(unused).resolve(name, "", out.error))
      out.addresses.push_back(entry.endpoint().address());
    return out;
  }

  // The caller holds the mutex.
  static void announce(const std::string& name, const Found& found) {
    auto entry = running().waiting.extract(name);
    for (NameLookup* each : entry.mapped()) {
      boost::asio::post(each->work_.get_executor(), [weak = std::weak_ptr(each->done_), found] {
        if (auto done = weak.lock()) (*done)(found);
      });
    }
  }

  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_;
  std::string name_;
  std::shared_ptr<Done> done_;
};

}  // namespace kubus::http

// Cameras that repeat an H.264 clip in real time, as RTSP over TCP, and know when each frame left.
#pragma once

#include <filesystem>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace hyps::bench {

class RtspServer {
 public:
  static constexpr int kPort = 554;

  // It listens in the network namespace of the calling thread. The path /N is camera number N.
  explicit RtspServer(const std::filesystem::path& clip);
  ~RtspServer();

  // When the camera sent the frame with this timestamp, in its latest session that had reached the
  // timestamp by `before_ms`. Times are those of now_ms().
  [[nodiscard]] double sent_ms(int camera, double time_s, double before_ms);
  // When each session began. A session plays the clip from its start.
  [[nodiscard]] std::vector<double> sessions_ms(int camera);
  [[nodiscard]] double clip_s() const { return static_cast<double>(packets_.size()) * period_s_; }

 private:
  struct Packet {  // One frame, in decoding order.
    std::vector<std::string> units;
    double pts_s = 0;
    bool is_key = false;
  };
  void load(const std::filesystem::path& clip);
  void serve(int socket, const std::stop_token& stop);
  void play(int socket, int camera, const std::stop_token& stop);

  std::vector<Packet> packets_;
  double period_s_ = 0;
  int listener_ = -1;
  std::mutex mutex_;
  std::map<int, std::vector<double>> sessions_;  // When each began, by camera.
  std::jthread acceptor_;
};

}  // namespace hyps::bench

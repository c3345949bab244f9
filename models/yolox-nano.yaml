# YOLOX nano as Megvii exports it; every key: docs/model-settings.md
detector: yolox
resize: letterbox
filter: opencv
channels: bgr
scale: 1
mean: 0
deviation: 1

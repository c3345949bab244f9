# ImageNet's usual, as torchvision trains: every key, docs/model-settings.md
resize: shorter_side
rounding: torchvision
channels: rgb
scale: 1/255
mean: [0.485, 0.456, 0.406]
deviation: [0.229, 0.224, 0.225]

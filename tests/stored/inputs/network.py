import torch


class Network(torch.nn.Conv2d):
    def forward(self, images, next_images):
        return super().forward(torch.cat([images, next_images], dim=1))


def build():
    torch.manual_seed(0)
    return Network(6, 2, 1)
